import { assertEquals } from "@std/assert";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { denoRun } from "../testdata/deno_run.ts";

postgresTest("an idle pool does not keep its process alive", async () => {
  const [program, ...args] = denoRun("../testdata/idle_pool.ts", import.meta);
  const run = async (sslMode: string) => {
    const url = new URL(cluster.url);
    url.searchParams.set("sslmode", sslMode);
    const options = { args: [...args, url.href], signal: AbortSignal.timeout(60_000) };
    const { success, stdout } = await new Deno.Command(program!, options).output();
    assertEquals([success, new TextDecoder().decode(stdout)], [true, "done\n"], sslMode);
  };
  await Promise.all([run("disable"), run("prefer")]);
});
