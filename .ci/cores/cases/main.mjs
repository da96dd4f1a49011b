/** Prints the report of the cases, on a runtime with a command line. */
import process from "node:process";
import { POSTGRES_CASES } from "./postgres.mjs";
import { runCases } from "./table.mjs";

const [peer, url, standIns] = process.argv.slice(2);
const { standInFailures } = await import(standIns);

const report = await runCases(peer, { cases: POSTGRES_CASES, url });
report.failures.push(...await standInFailures());
console.log(JSON.stringify(report));
