/**
 * What the modules use of `Deno`, for Node.js. The npm package imports this into each file whose
 * code names `Deno`: on Deno it is the real one, on Node.js it stands on the `node:` modules.
 * A file that only uses files gets `deno_files.ts` instead.
 */
import process from "node:process";
import { isDeno } from "../runtime.ts";
import { Deno as fileCalls } from "./deno_files.ts";
import { createHttpClient } from "./http_client.ts";
import * as net from "./net.ts";
import * as system from "./system.ts";

function completeDeno(): Record<string, unknown> {
  if (isDeno()) return fileCalls;

  Object.assign(fileCalls, system, net, { createHttpClient });
  return Object.defineProperty(fileCalls, "ppid", { enumerable: true, get: () => process.ppid });
}

export const Deno: Record<string, unknown> = /* @__PURE__ */ completeDeno();
