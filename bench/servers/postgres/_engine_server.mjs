/**
 * `_engine_server.mjs MODULE` serves an engine in memory that trusts its clients, and prints the port.
 * MODULE is the URL of the export `servers/postgres`, or that of `testing` for `startPostgres()`.
 * At the end of its input it prints what it has compiled, as JSON.
 */
import process from "node:process";

const { EngineServer, startPostgres } = await import(process.argv[2]);
const server = startPostgres
  ? await startPostgres()
  : await EngineServer.start({ hba: "host all all 127.0.0.1/32 trust" });
console.log(String(server.port));
process.stdin.resume().on("end", () => {
  process.stdout.write(JSON.stringify(server.compilations?.() ?? {}), () => process.exit());
});
