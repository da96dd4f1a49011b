/** The migration folders of public projects, which `deno task suites migration_folders` fetches. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { findSuite } from "../../../_internal/testing/suites.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { postgresTest } from "../../postgres/_test_cluster.ts";
import { assertUntouched, type Project } from "./_test_untouched.ts";

/** The preparations of a project's own tool. */
interface Tool extends Pick<Project, "before" | "schemas"> {
  /** Creates a table that the migrations alter. It becomes part of the first one. */
  readonly first?: string;
  /** The placeholder for the schema. */
  readonly schemaMark?: RegExp;
}

const PROJECTS: Record<string, Tool> = {
  atuin: {},
  crates_io: {},
  graphile_worker: { schemaMark: /:GRAPHILE_WORKER_SCHEMA\.?/g },
  harbor: { first: "CREATE TABLE schema_migrations (version bigint PRIMARY KEY, dirty boolean)" },
  linkwarden: {},
  plume: {},
  river: { schemaMark: /\/\* TEMPLATE: schema \*\//g },
  supabase_auth: {
    before: "CREATE SCHEMA auth",
    schemas: ["auth"],
    schemaMark: /\{\{ ?index \.Options "Namespace" \}\}/g,
  },
  umami: {},
  vaultwarden: {},
};

/** The up files of a folder in their order, whether each is a file or has a folder of its own. */
function upFiles(folder: string): string[] {
  // Diesel ignores the dashes in a date.
  const keyOf = ({ name }: Deno.DirEntry) => name.replaceAll("-", "");
  const entries = [...Deno.readDirSync(folder)].sort((a, b) => keyOf(a) < keyOf(b) ? -1 : 1);
  return entries.filter(({ name }) => /^\d/.test(name)).flatMap(({ name, isDirectory }) =>
    isDirectory
      ? [...Deno.readDirSync(`${folder}/${name}`)].map((file) => `${name}/${file.name}`)
      : name
  ).filter((path) => path.endsWith(".sql") && !path.endsWith("down.sql"));
}

for (const [name, { first = "", schemaMark, ...project }] of Object.entries(PROJECTS)) {
  const title = `\`migrate\` leaves the cluster alone with the migrations of ${name}`;
  const folder = findSuite(`migration_folders/${name}`);
  if (folder === undefined) {
    Deno.test.ignore(`${title} (ignored: the suite migration_folders is absent)`, () => {});
    continue;
  }

  postgresTest(title, async () => {
    const schema = project.schemas?.[0] ?? "public";
    const files = upFiles(folder).map((path, at) => {
      let text = Deno.readTextFileSync(`${folder}/${path}`);
      if (at === 0) text = `${first};\n${text}`;
      if (schemaMark !== undefined) {
        text = text.replaceAll(schemaMark, (mark) => /[./]$/.test(mark) ? `${schema}.` : schema);
      }
      const head = /\bINDEX\s+CONCURRENTLY\b/i.test(text) ? "-- no transaction\n" : "";
      return [`${String(at + 1).padStart(4, "0")}_step`, head + text];
    });
    await assertUntouched({ ...project, files: Object.fromEntries(files) });
    if (!IS_SOAK) return;

    // The engine lacks this extension, so the trials run in the server.
    files[0]![1] = `CREATE EXTENSION pg_surgery;\n${files[0]![1]}`;
    await assertUntouched({ ...project, files: Object.fromEntries(files) });
  }, { needsPrivate: true });
}
