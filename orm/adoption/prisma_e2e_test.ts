// @ts-nocheck: tests need no type annotations
/** Prisma's schema engine and client, from their WebAssembly builds, which download nothing. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { Buffer } from "node:buffer";
import { createClient } from "npm:@libsql/client@0.8.1/sqlite3";
import { PrismaLibSQL } from "npm:@prisma/adapter-libsql@6.19.0";
import { PrismaPg } from "npm:@prisma/adapter-pg@6.19.0";
import { getPrismaClient } from "npm:@prisma/client@6.19.0/runtime/client";
import { bindMigrationAwareSqlAdapterFactory } from "npm:@prisma/driver-adapter-utils@6.19.0";
import { SchemaEngine } from "npm:@prisma/schema-engine-wasm@6.19.0-26.2ba551f319ab1df4bc874a89965d8b3641056773";
import { LABELS, PRISMA_TYPES } from "./_test_types.ts";
import { sharingTests } from "./_test_sharing.ts";

const KEYS = {
  serial: "Int @id @default(autoincrement())",
  integer: "Int @id",
  text: "String @id @default(cuid())",
};
const ACTIONS = { "cascade": "Cascade", "set null": "SetNull", "restrict": "Restrict" };

/** On Deno, libSQL's default client opens no files. */
class FileAdapter extends PrismaLibSQL {
  createClient = createClient;
}

function fieldText({ name, typeName, type, attribute, isRequired, stored }) {
  const [scalar, ...native] = typeName.split(" ");
  const value = type.value(1);
  const constant = () => /String|DateTime/.test(scalar) ? JSON.stringify(value) : value;
  const written = attribute === "default" ? `@default(${constant()})` : {
    unique: "@unique",
    now: "@default(now())",
    updated: "@updatedAt",
  }[attribute];
  const modifier = attribute === "array" ? "[]" : isRequired ? "" : "?";
  return `${name} ${scalar}${modifier} ${native.join(" ")} ${written ?? ""} @map("${stored}")`;
}

function schemaText({ tables, key, onDelete }, provider) {
  const relations = {
    parent: ['children child[] @relation("owned")', 'liked child[] @relation("likes")'],
    child: [
      `parentId ${KEYS[key].split(" ")[0]}?`,
      'parent parent? @relation("owned", fields: [parentId], references: [id], ' +
      `onDelete: ${ACTIONS[onDelete]})`,
      'fans parent[] @relation("likes")',
    ],
  };
  const models = tables.map(({ name, columns }) => {
    const listed = (attribute, write) =>
      columns.filter((column) => column.attribute === attribute).map(write);
    return [
      `model ${name} {`,
      `id ${KEYS[key]}`,
      "place Int",
      "title String?",
      ...columns.map(fieldText),
      ...relations[name],
      ...listed("index", ({ name }) => `@@index([${name}])`),
      ...listed("descending", ({ name }) => `@@index([${name}(sort: Desc)])`),
      ...listed("composite", ({ name }) => `@@unique([place, ${name}])`),
      "}",
    ].join("\n");
  });
  return `datasource db {\nprovider = "${provider}"\nurl = env("UNUSED")\n}
    enum Grade {\n${LABELS.join("\n")}\n}\n${models.join("\n")}`;
}

const compilers = new Map();

async function compilerOf(provider) {
  if (!compilers.has(provider)) {
    const stem = `npm:@prisma/client@6.19.0/runtime/query_compiler_bg.${provider}`;
    const { wasm } = await import(`${stem}.wasm-base64.mjs`);
    const module = new WebAssembly.Module(Buffer.from(wasm, "base64"));
    compilers.set(provider, {
      getRuntime: () => import(`${stem}.mjs`),
      getQueryCompilerWasmModule: () => Promise.resolve(module),
    });
  }
  return compilers.get(provider);
}

async function creationScript(content, adapter) {
  const path = "schema.prisma";
  // The engine never closes the connections that it opens.
  const connections = [];
  const connect = async () => connections[connections.push(await adapter.connect()) - 1];
  const factory = bindMigrationAwareSqlAdapterFactory({
    ...adapter,
    connect,
    connectToShadowDb: connect,
  });

  using engine = await SchemaEngine.new({ datamodels: [[path, content]] }, () => {}, factory);
  const { stdout } = await engine.diff({
    from: { tag: "empty" },
    to: { tag: "schemaDatamodel", files: [{ path, content }] },
    script: true,
    filters: { externalTables: [], externalEnums: [] },
  });
  for (const connection of connections) await connection.dispose();
  return (content.includes("Citext") ? "CREATE EXTENSION citext;\n" : "") + stdout;
}

async function connect(plan, url) {
  const provider = plan.dialect === "sqlite" ? "sqlite" : "postgresql";
  const schema = schemaText(plan, provider);
  const timestampFormat = plan.dateFormat === "offset" ? "iso8601" : "unixepoch-ms";
  const adapter = provider === "sqlite"
    ? new FileAdapter({ url: url.replace("sqlite:", "file:") }, { timestampFormat })
    : new PrismaPg({ connectionString: url });

  const Client = getPrismaClient({
    generator: { config: { engineType: "client" }, previewFeatures: [] },
    clientVersion: "6.19.0",
    activeProvider: provider,
    datasourceNames: ["db"],
    inlineDatasources: {},
    inlineSchema: schema,
    dirname: import.meta.dirname,
    relativePath: ".",
    runtimeDataModel: {
      models: { parent: { fields: [] }, child: { fields: [] } },
      enums: {},
      types: {},
    },
    compilerWasm: await compilerOf(provider),
  });
  const client = new Client({ adapter });

  return {
    script: await creationScript(schema, adapter),
    insert: (table, data) => client[table].create({ data }),
    like: (parent, child) =>
      client.child.update({ where: { id: child }, data: { fans: { connect: { id: parent } } } }),
    find: (table, column = "place", operator, value) =>
      client[table].findMany({
        where: operator && { [column]: { [operator === "eq" ? "equals" : operator]: value } },
        orderBy: [{ [column]: "asc" }, { place: "asc" }],
      }),
    [Symbol.asyncDispose]: () => client.$disconnect(),
  };
}

sharingTests({
  name: "Prisma",
  types: PRISMA_TYPES,
  keys: Object.keys(KEYS),
  attributes: ["default", "now", "updated", "unique", "composite", "index", "descending", "array"],
  connect,
});
