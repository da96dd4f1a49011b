/** The routes at which LocalStack and RustFS say that they are ready. */
import { existsSync, readFileSync } from "node:fs";
import type { Handler } from "../../../web/server/mod.ts";
import type { HookState } from "../../image_settings/container.ts";
import { HOOK_STAGES, type ImageSettings } from "./image_settings.ts";

const STATUS_URL = /^\w+:\/\/[^/]*(?<path>\/(?:health|_localstack\/)[\w/]*?)\/?(?:\?reload)?$/;
const RUSTFS_PATH = /^\/health(?:\/live|\/ready)?$/;

/** Writes JSON with Python's spaces, which scripts have in their patterns. */
function spacedJson(value: object): string {
  return JSON.stringify(value, null, 1).replace(/,\n */g, ", ").replace(/\n */g, "");
}

/** See "Status endpoint" at https://docs.localstack.cloud/references/init-hooks. */
function localStackStatus(path: string, stateFile: string): object | undefined {
  // A fork runs no hooks.
  const scripts: HookState[] = existsSync(stateFile)
    ? JSON.parse(readFileSync(stateFile, "utf8"))
    : [];
  const scriptsOf = (stage: string) => scripts.filter((script) => script.stage === stage);
  const isCompleted = (stage: string) =>
    stage !== "SHUTDOWN" &&
    scriptsOf(stage).every(({ state }) => state === "SUCCESSFUL" || state === "ERROR");

  if (path === "/health" || path === "/_localstack/health") {
    // LocalStack says "available" until the first request, and scripts wait for either word.
    const features = {
      initScripts: isCompleted("READY") ? "initialized" : "initializing",
      s3: "available",
    };
    return { services: { s3: "running" }, features, edition: "community" };
  }
  if (path === "/_localstack/init") {
    const completed = Object.fromEntries(HOOK_STAGES.map((stage) => [stage, isCompleted(stage)]));
    return { completed, scripts };
  }
  const stage = HOOK_STAGES.find((stage) => path.toUpperCase() === `/_LOCALSTACK/INIT/${stage}`);
  return stage && { completed: isCompleted(stage), scripts: scriptsOf(stage) };
}

/** Returns a handler that also has the routes of the server's image. */
export function withStatusRoutes(
  next: Handler,
  { hookStateFile, isRustFs }: ImageSettings,
  store: { readonly failure: Error | undefined },
): Handler {
  if (hookStateFile === undefined && !isRustFs) return next;
  const bodyAt = (path: string): string | undefined => {
    if (isRustFs) {
      return RUSTFS_PATH.test(path) ? JSON.stringify({ status: "ok", ready: true }) : undefined;
    }
    const status = localStackStatus(path, hookStateFile!);
    return status && spacedJson(status);
  };

  return (request, info) => {
    const { url, method, headers } = request;
    const path = STATUS_URL.exec(url)?.groups?.["path"];
    const isProbe = path && (method === "GET" || method === "HEAD") &&
      !headers.has("authorization");
    const body = isProbe ? bodyAt(path) : undefined;
    if (body === undefined) return next(request, info);
    if (store.failure !== undefined) return new Response(null, { status: 503 });
    return new Response(body, { headers: { "content-type": "application/json" } });
  };
}
