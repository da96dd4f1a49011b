/**
 * The file calls of `Deno`, for Node.js. The npm package imports this into each file that uses no
 * more of `Deno`, so that its bundle has no sockets or processes. `deno.ts` adds those to the same object.
 */
import { createRequire } from "node:module";
import process from "node:process";
import { loadBuiltInsWith } from "../built_in.ts";
import { errors, translate } from "./errors.ts";
import * as files from "./files.ts";

type Call = (...args: unknown[]) => unknown;

/** A call that throws the errors of Deno where Node.js throws its own. */
function translated(call: Call): Call {
  return (...args) => {
    try {
      return call(...args);
    } catch (error) {
      throw translate(error);
    }
  };
}

function makeDeno(): Record<string, unknown> {
  const deno: Record<string, unknown> = { errors };
  for (const [name, member] of Object.entries(files)) {
    const isCall = typeof member === "function" && /^[a-z]/.test(name);
    const call = isCall ? translated(member as Call) : member;
    deno[name] = call;
    // Each call with "Sync" in its name has a twin that returns a promise.
    if (isCall && name.endsWith("Sync")) {
      deno[name.slice(0, -4)] ??= (...args: unknown[]) =>
        new Promise((resolve) => resolve((call as Call)(...args)));
    }
  }
  return deno;
}

function findDeno(): Record<string, unknown> {
  return (globalThis as { Deno?: Record<string, unknown> }).Deno ?? makeDeno();
}

if (process.getBuiltinModule === undefined) loadBuiltInsWith(createRequire(process.execPath));

export const Deno: Record<string, unknown> = /* @__PURE__ */ findDeno();
