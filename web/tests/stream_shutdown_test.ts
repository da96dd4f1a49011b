/** Streamed responses at a server's shutdown, in each order of the three things that end them. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { serve } from "../server/http1.ts";
import { sleep } from "../../_internal/time.ts";

const ORDERS = [
  ["leave", "shut down", "return"],
  ["leave", "return", "shut down"],
  ["shut down", "leave", "return"],
  ["shut down", "return", "leave"],
  ["return", "leave", "shut down"],
  ["return", "shut down", "leave"],
] as const;

for (const kind of ["sse", "stream"] as const) {
  for (const order of ORDERS) {
    ifAllowed.test(`a shutdown waits for the callback of \`c.${kind}()\`: ${order.join(", ")}`, async () => {
      const mayReturn = Promise.withResolvers<void>();
      const stopped = Promise.withResolvers<void>();
      const steps: string[] = [];
      const work = async (signal: AbortSignal, sent: Promise<void>) => {
        signal.addEventListener("abort", () => stopped.resolve());
        await sent;
        await mayReturn.promise;
        steps.push("returned");
        stopped.resolve();
      };
      const app = new App()
        .get("/sse", (c) => c.sse((stream) => work(stream.signal, stream.send({ data: "a" }))))
        .get("/stream", (c) => c.stream((writer) => work(writer.signal, writer.write("a"))));
      const server = serve({ port: 0, shutdownTimeoutMs: 120_000 }, app);
      const finished = server.finished.then(() => steps.push("finished"));
      const reader = (await fetch(`${server.url}/${kind}`)).body!.getReader();
      await reader.read();

      for (const step of order) {
        if (step === "return") mayReturn.resolve();
        else if (step === "shut down") void server.close();
        else await reader.cancel();
        // Gives a shutdown that does not wait the time to show it.
        await sleep(40);
        if (step === "leave") await stopped.promise;
      }

      await finished;
      assertEquals(steps, ["returned", "finished"]);
    });
  }
}

ifAllowed.test("a shutdown gives up on a stream's callback at its limit", async () => {
  const app = new App().get("/", (c) =>
    c.sse(async (stream) => {
      await stream.send({ data: "a" });
      await new Promise(() => {});
    }));
  const warnings: string[] = [];
  const log = ({ message }: { message: string }) => void warnings.push(message);
  const server = serve({ port: 0, shutdownTimeoutMs: 20, log }, app);
  const reader = (await fetch(server.url)).body!.getReader();
  await reader.read();
  await reader.cancel();

  await server.close();
  assertEquals(warnings.filter((message) => message.includes("timed out on handlers")).length, 1);
});
