/** Tests that run on a new database, directly or through PgBouncer. */
import { cluster, postgresTest } from "./_test_cluster.ts";
import { PGBOUNCER, startPgBouncer } from "./_test_pgbouncer.ts";

type Run = (url: string, directUrl: string) => Promise<void>;

/** Registers a test behind a PgBouncer that hands out its sessions in turn. */
export function pooledTest(name: string, run: Run, settings: Record<string, string> = {}): void {
  if (PGBOUNCER === undefined) {
    return Deno.test.ignore(`${name} (e2e) (ignored: pgbouncer is not installed)`, () => {});
  }

  postgresTest(`${name}, through PgBouncer`, async () => {
    const directUrl = await cluster.createDatabase();
    await using pooler = await startPgBouncer(directUrl, { server_round_robin: 1, ...settings });
    await run(pooler.url, directUrl);
  }, { needsPrivate: true });
}

/** Registers a test on a direct connection, and again as {@linkcode pooledTest} does. */
export function directAndPooledTest(name: string, run: Run): void {
  postgresTest(name, async () => {
    const url = await cluster.createDatabase();
    await run(url, url);
  });
  pooledTest(name, run);
}

/** Returns `ok`, or the code of a call's error. */
export function outcomeOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => "ok", (error) => error.code ?? String(error));
}
