/** Routes that respond themselves: with files, a redirect or a fixed response. */
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions, integer } from "../../_internal/options.ts";
import { encodeLocation } from "../internal.ts";
import { staticFiles } from "../static/mod.ts";
import type { Call } from "./_call.ts";
import { contextOf } from "./_layers.ts";
import { check, type RouteSettings } from "./_settings.ts";
import type { ProxyRoute } from "./options.ts";

export type LocalHandler = (call: Call) => Response | Promise<Response>;

const RESPOND_RULES = { status: integer(200, 599), text: "string" } as const;

/** @throws {TypeError | RangeError} If the options are invalid, or the folder is missing. */
export function localHandlerOf(settings: RouteSettings): LocalHandler | undefined {
  const { path, files, redirect, respond } = settings;
  if (files !== undefined) return serveFolder(path, files);
  if (redirect !== undefined) return redirectTo(path, redirect);
  if (respond === undefined) return undefined;
  const { status, text } = checkOptions("respond", respond, RESPOND_RULES, {
    required: ["status"],
  });
  const hasBody = ![204, 205, 304].includes(status);
  check(hasBody || text === undefined, "respond.text", text, `left out with the status ${status}`);
  return () => new Response(text, { status });
}

function serveFolder(prefix: string, files: NonNullable<ProxyRoute["files"]>): LocalHandler {
  const options = typeof files === "string" ? { root: files } : files;
  check(!("prefix" in options), "files.prefix", Object(options).prefix, "left to the route's path");
  const handler = staticFiles({ ...options, prefix });
  try {
    if (!Deno.statSync(options.root).isDirectory) throw new Error("it is not a folder");
  } catch (cause) {
    throw new TypeError(`Cannot serve "${options.root}": ${messageOf(cause)}`, { cause });
  }
  return (call) => handler(contextOf(call));
}

function redirectTo(prefix: string, target: string): LocalHandler {
  const isValid = /^(?:https?:\/\/[^/\\?#\s]+|(?=\/(?![/\\])))(?:\/[^?#\s]*)?$/.test(target);
  check(isValid, "redirect", target, "a URL or a path, without a query");
  const base = target.replace(/\/$/, "");
  return ({ path, query }) => {
    const rest = path.slice(prefix.length);
    const location = encodeLocation((rest === "" ? target : base + rest) + query);
    return new Response(null, { status: 308, headers: { location } });
  };
}
