/** A cluster's worker that answers with its process id. Its argument is `serve()`'s options. */
import { once } from "node:events";
import process from "node:process";
import { App, logger, serve } from "../mod.ts";

const app = new App()
  .get("/", (c) => c.text(String(process.pid)))
  .get(
    "/exit",
    async (_, next) => process.exit((await next()).ok ? 0 : 1),
    logger(),
    (c) => c.text(""),
  )
  .get("/until-shutdown", async (c) => {
    process.send!("waiting");
    await once(c.info.closing!, "abort");
    return c.text("finished");
  });

const options = JSON.parse(process.argv[2]!);
try {
  serve({ ...options, signals: true, onListen: (address) => process.send!(address) }, app);
} catch (error) {
  console.error("The call itself failed");
  throw error;
}
