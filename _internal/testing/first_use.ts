/** Finds an `import()` that lacks `importOutsideContext()`. A module loads once, so each use gets a process. */
import { runWithHeap } from "./deno.ts";

/**
 * Runs `use` in a request of `Deno.serve()` as the user "ada", and returns the user that the next request
 * starts as. That should be "nobody".
 *
 * @param setUp The program's imports, and what it does before it serves.
 * @param use Statements, in which `port` is the server's. It answers other paths than `/use` with the user.
 */
export function userAfterFirstUse(setUp: string, use: string): Promise<string> {
  const program = `import { AsyncLocalStorage } from "node:async_hooks";
    ${setUp}
    const users = new AsyncLocalStorage();
    const listen = { hostname: "127.0.0.1", port: 0, onListen() {} };
    await using host = Deno.serve(listen, async ({ url }) => {
      if (url.endsWith("/use")) await users.run("ada", async () => { ${use} });
      return new Response(users.getStore() ?? "nobody");
    });
    const { port } = host.addr;
    const read = async (path) => {
      const response = await fetch("http://127.0.0.1:" + port + path);
      if (!response.ok) throw new Error("The request failed");
      return await response.text();
    };
    await read("/use");
    console.log(await read("/me"));`;
  return runWithHeap(512, program);
}
