/** What a test needs to start a real PostgreSQL. */
import { run } from "../testdata/run.ts";

/** Whose processes the server's are: it refuses to run as root. */
export async function identityOf(
  folder: string,
): Promise<{ cwd: string; uid?: number; gid?: number }> {
  if (Deno.uid() !== 0) return { cwd: folder };
  const uid = Number(await run("id", ["-u", "postgres"]));
  const gid = Number(await run("id", ["-g", "postgres"]));
  return { uid, gid, cwd: folder };
}

/** A port of 127.0.0.1 that is free now. */
export function freePort(): number {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const { port } = listener.addr as Deno.NetAddr;
  listener.close();
  return port;
}
