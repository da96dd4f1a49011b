/**
 * Records the answers in `testdata/cases` again, and marks those in which the engine differs:
 *
 * ```sh
 * deno task script orm/engine/_test_record.ts PORT [SCRIPT…]
 * ```
 *
 * `PORT` is that of a PostgreSQL on 127.0.0.1 that trusts `postgres` and has pgvector, wal2json, decoderbufs, `wal_level = logical` and
 * prepared transactions. All its other roles and databases are
 * dropped. With the locale `C.UTF-8`, it answers the scripts for its version. After that, version 18 with
 * `en_US.utf8` answers all of them as the variant.
 * Read each new line that starts with `!` before you commit it.
 *
 * @module
 */
import { connect } from "node:net";
import * as scripts from "./_test_scripts.ts";

const [port, ...chosen] = Deno.args;
const dial = () => connect({ host: "127.0.0.1", port: Number(port), noDelay: true });
const admin = await scripts.Client.start(dial(), "postgres");
const values = async (sql: string) => (await admin.query(sql)).slice(1);
const [version] = await values("select current_setting('server_version_num')::int / 10000");
const [locale] = await values("select datcollate from pg_database where datname = 'template1'");
const isVariant = locale === scripts.VARIANT.locale;
const same = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

async function startAfresh(): Promise<void> {
  await admin.query("update pg_database set datistemplate = false where oid >= 16384");
  const drops = await values(`
    select format('drop database %I (force)', datname), 1 from pg_database where oid >= 16384 union
    select format('drop role %I', rolname), 2 from pg_roles where oid >= 16384 order by 2`);
  for (const row of drops) await admin.query(row.split("|")[0]!);
  await admin.query("alter role postgres reset all; alter role all reset all");
  const problems = await admin.query(`create database ${scripts.DATABASE}`);
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

for (const name of chosen.length > 0 ? chosen : scripts.scriptNames()) {
  if (!isVariant && scripts.versionOf(name) !== Number(version)) continue;
  await startAfresh();
  const steps = scripts.readScript(name);
  const theirs = await scripts.runScript(steps, dial);
  const ours = await scripts.runOnEngine(
    steps,
    isVariant ? scripts.VARIANT : { version: Number(version) },
  );
  for (const [at, step] of steps.entries()) {
    const expected = theirs[at]!;
    const differing = same(ours[at], expected) ? undefined : ours[at];
    const isAsUsual = same([expected, differing], [step.expected, step.differing]);
    if (isVariant) step.variant = isAsUsual ? undefined : { expected, differing };
    else Object.assign(step, { expected, differing });
  }
  scripts.writeScript(name, steps);
  const differences = ours.filter((answer, at) => !same(answer, theirs[at])).length;
  console.log(`${name}: ${steps.length} cases, ${differences} known differences`);
}
admin.close();
