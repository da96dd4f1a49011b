/** `groundwork kv query`: SQL over the namespaces of a folder or a cluster. It is here since `kv` may not import the engine. */
import { printable, readChoice, UsageError } from "../../../_internal/cli/command_line.ts";
import type { Command, Given } from "../../../_internal/cli/commands.ts";
import { runCommands } from "../../../_internal/cli/run_commands.ts";
import { decodeText } from "../../../_internal/decode_text.ts";
import { COMMANDS } from "../../../kv/cli.ts";
import { type Codec, codecs, type CodecTypes, Database } from "../../../kv/mod.ts";
import { parse } from "../../../parser/json/mod.ts";
import { Engine, type QueryResult, SqlError } from "../../../servers/postgres/mod.ts";
import { ShardedClient } from "../../../servers/denokv/mod.ts";

interface Table {
  keyEncoding: keyof CodecTypes;
  valueEncoding: keyof CodecTypes;
  key?: string[] | undefined;
}

function readTable(text: string): [string, Table] {
  const [name, keys, values, columns, ...rest] = text.split(":");
  const [keyEncoding, valueEncoding] = [keys, values].map((encoding = "") => {
    if (name && rest.length === 0 && Object.hasOwn(codecs, encoding)) {
      return encoding as keyof CodecTypes;
    }
    throw new UsageError(
      `--table needs NAME:KEYS:VALUES, with encodings among ${Object.keys(codecs).join(", ")}`,
    );
  });
  return [name!, {
    keyEncoding: keyEncoding!,
    valueEncoding: valueEncoding!,
    key: columns?.split(","),
  }];
}

/** Other programs may have stored integers that `JSON.parse()` would round. */
const EXACT_JSON: Codec<unknown> = {
  name: "json",
  encode: (value) => codecs.json.encode(value),
  decode: (bytes) => parse(bytes, { numbers: "bigint" }),
};

/** Attaches each table when the engine finds it missing, since a store keeps no list of its namespaces. */
async function query(
  db: Database | ShardedClient,
  tables: ReadonlyMap<string, Table>,
  sql: string,
  raw: boolean,
): Promise<QueryResult<object>> {
  await using engine = await Engine.open();
  for (const attached = new Set<string>();;) {
    try {
      await engine.query("BEGIN READ ONLY");
      return await engine.query<object>(sql, undefined, { raw });
    } catch (error) {
      const name = error instanceof SqlError &&
        /^relation "(.+)" does not exist$/.exec(error.message)?.[1];
      if (!name || attached.has(name)) throw error;
      await engine.query("ROLLBACK");
      attached.add(name);
      const { key, ...encodings } = tables.get(name) ??
        { keyEncoding: "utf8", valueEncoding: "json" };
      const namespace = db.namespace(name, {
        ...encodings,
        ...encodings.valueEncoding === "json" && { valueEncoding: EXACT_JSON },
      });
      using first = namespace.keys({ limit: 1 });
      if ((await first.next()).done) throw new Error(`The namespace "${name}" has no entries`);
      await engine.attach(name, namespace, key ? { key } : {});
    }
  }
}

async function run({ text, flags, lists, words: [sql] }: Given): Promise<void> {
  const { data: folder, url, ca } = text;
  if ((folder === undefined) === (url === undefined)) {
    throw new UsageError("Give either --data or --url");
  }
  if (ca !== undefined && url === undefined) throw new UsageError("--ca needs --url");
  const format = flags.json
    ? "json"
    : readChoice("format", text.format, ["text", "json"]) ?? "text";
  const tables = new Map(lists.table!.map(readTable));
  await using db = url === undefined
    ? await Database.open(folder!, { readOnly: true })
    : await ShardedClient.connect(url, { ca: ca && decodeText(Deno.readFileSync(ca), ca) });
  const { columns, rows } = await query(db, tables, sql!, format === "text");
  const withDigits = (_: string, value: unknown) =>
    typeof value === "bigint" ? String(value) : value;
  if (format === "text") console.log(printable(columns.map(({ name }) => name).join("\t")));
  for (const row of rows) {
    console.log(printable(Array.isArray(row) ? row.join("\t") : JSON.stringify(row, withDigits)));
  }
}

/** Runs the arguments after `groundwork kv`, and returns the exit code. */
export function runProgram(args: readonly string[]): Promise<number> {
  const query = { ...COMMANDS.commands.query as Command<never>, run };
  return runCommands({ ...COMMANDS, commands: { query } }, args, undefined);
}
