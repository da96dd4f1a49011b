import { serveWorker } from "../../rpc/concurrency/mod.ts";
import fibonacci from "./_concurrency_task.mjs";

export const service = { fibonacci };
serveWorker(service);
