import { STD_FLAGS } from "../../_internal/testing/deno.ts";

/** Starts `redis-server` if it is installed, or else ours in a process of its own. */
export async function startRedis(): Promise<{ port: number; pid: number } & Disposable> {
  const listener = Deno.listen({ port: 0, hostname: "127.0.0.1" });
  const { port } = listener.addr;
  listener.close();
  let child: Deno.ChildProcess;
  const quiet = { stdin: "null", stdout: "null", stderr: "null" } as const;
  try {
    child = new Deno.Command("redis-server", {
      args: ["--port", String(port), "--bind", "127.0.0.1", "--save", "", "--appendonly", "no"],
      ...quiet,
    }).spawn();
  } catch (error) {
    if (!(error instanceof Deno.errors.NotFound)) throw error;
    const cli = new URL("../../servers/redis/cache_cli.ts", import.meta.url).href;
    child = new Deno.Command(Deno.execPath(), {
      args: ["run", "-A", ...STD_FLAGS, cli, "redis", "--port", String(port)],
      ...quiet,
    }).spawn();
  }
  for (let attempt = 0;; attempt++) {
    try {
      (await Deno.connect({ hostname: "127.0.0.1", port })).close();
      break;
    } catch (error) {
      if (attempt === 100) throw error;
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
  return { port, pid: child.pid, [Symbol.dispose]: () => child.kill() };
}
