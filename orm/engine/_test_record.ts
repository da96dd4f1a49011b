/**
 * Records the answers in `testdata/cases` again, and marks those in which the engine differs:
 *
 * ```sh
 * deno task script orm/engine/_test_record.ts PORT [SCRIPT…]
 * ```
 *
 * `PORT` is that of a PostgreSQL on 127.0.0.1 with the locale `C.UTF-8` that trusts `postgres`. All its
 * other roles and databases are dropped. Scripts for another version than the server's are left alone.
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

async function startAfresh(): Promise<void> {
  const drops = await values(`
    select format('drop database %I (force)', datname), 1 from pg_database where oid >= 16384 union
    select format('drop role %I', rolname), 2 from pg_roles where oid >= 16384 order by 2`);
  for (const row of drops) await admin.query(row.split("|")[0]!);
  await admin.query("alter role postgres reset all; alter role all reset all");
  const problems = await admin.query(`create database ${scripts.DATABASE}`);
  if (problems.length > 0) throw new Error(problems.join("\n"));
}

for (const name of chosen.length > 0 ? chosen : scripts.scriptNames()) {
  if (scripts.versionOf(name) !== Number(version)) continue;
  await startAfresh();
  const steps = scripts.readScript(name);
  const theirs = await scripts.runScript(steps, dial);
  const ours = await scripts.runOnEngine(steps, Number(version));
  for (const [at, step] of steps.entries()) {
    step.expected = theirs[at]!;
    step.differing = JSON.stringify(ours[at]) === JSON.stringify(theirs[at]) ? undefined : ours[at];
  }
  scripts.writeScript(name, steps);
  const differences = steps.filter(({ differing }) => differing).length;
  console.log(`${name}: ${steps.length} cases, ${differences} known differences`);
}
admin.close();
