/** Loads real applications' schemas into the engine and into PostgreSQL, and compares `pg_dump` of both. */
import { describeDifference, isSelected, listFiles, runOnFile } from "./suite.ts";
import { openDatabase, openEngine } from "./targets.ts";

const USAGE = `Usage: applications.ts FOLDER URL [NAME…] [--diff]
  FOLDER  has a script NAME.sql for each application: its schema, or its migrations in order
  URL     a superuser's URL on PostgreSQL 15, where temporary databases are made
  --diff  show each difference: - is PostgreSQL, + is the engine`;

const ENVIRONMENT = { PGTZ: "UTC", LC_MESSAGES: "C", PGCLIENTENCODING: "UTF8" };

/** The errors of the script, and the entries of the dump by their headings. */
async function load(url: string, file: string) {
  const output = await runOnFile(["psql", "-Xq", "-f", "-", url], file, ENVIRONMENT);
  const dump = await runOnFile(["pg_dump", "--schema-only", url], file, ENVIRONMENT);
  const entries = dump.replace(/^(?:-- Dumped |\\(?:un)?restrict).*\n/gm, "").split(/^--\n-- /m);
  return {
    errors: output.split("\n").filter((line) => /^psql:.* (?:ERROR|FATAL|error):/.test(line)),
    entries,
  };
}

function heading(entry: string): string {
  return entry.split("\n", 1)[0]!;
}

function dumpDifferences(expected: string[], actual: string[]): string[] {
  const [wanted, got] = [new Set(expected), new Set(actual)];
  const extra = new Map(actual.filter((one) => !wanted.has(one)).map((one) => [heading(one), one]));
  const differences = expected.filter((entry) => !got.has(entry)).map((entry) => {
    const other = extra.get(heading(entry));
    extra.delete(heading(entry));
    return other === undefined
      ? `- ${heading(entry)}`
      : `${heading(entry)}\n${describeDifference(entry.split("\n"), other.split("\n"))}`;
  }).concat(Array.from(extra.keys(), (name) => `+ ${name}`));
  return differences.length > 0 || expected.join() === actual.join()
    ? differences
    : [`the order\n${describeDifference(expected.map(heading), actual.map(heading))}`];
}

const [folder, url, ...names] = Deno.args.filter((argument) => argument !== "--diff");
if (!folder || !url || [folder, ...names].some((name) => name.startsWith("-"))) {
  console.error(USAGE);
  Deno.exit(2);
}
const files = listFiles(folder).filter((file) => file.endsWith(".sql") && isSelected(file, names));
let loaded = 0;
let equal = 0;
for (const file of files) {
  await using reference = await openDatabase(url);
  await using engine = await openEngine(folder);
  const expected = await load(reference.url, `${folder}/${file}`);
  const actual = await load(engine.url, `${folder}/${file}`);
  // A statement that PostgreSQL refuses too, as after a migration in another language, is not counted.
  const errors = [
    ...expected.errors.filter((line) => !actual.errors.includes(line)).map((line) => `- ${line}`),
    ...actual.errors.filter((line) => !expected.errors.includes(line)).map((line) => `+ ${line}`),
  ];
  const differences = dumpDifferences(expected.entries, actual.entries);
  console.log(
    `${file}: ${errors.length} errors differ (PostgreSQL has ${expected.errors.length}), ` +
      `${differences.length} of ${expected.entries.length} entries of the dump differ`,
  );
  if (Deno.args.includes("--diff")) [...errors, ...differences].forEach((one) => console.log(one));
  if (errors.length === 0) loaded++;
  if (errors.length + differences.length === 0) equal++;
}
console.log(`Of ${files.length} applications, ${loaded} load and ${equal} dump the same`);
Deno.exitCode = files.length > 0 && equal === files.length ? 0 : 1;
