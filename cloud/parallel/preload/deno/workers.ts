/** Deno loads no preload into a `Worker`, so each starts from a module of ours, which then imports its own. */
import { Buffer, resolveObjectURL } from "node:buffer";
import { statSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { resolve } from "node:path";
import { unescape } from "node:querystring";
import { pathToFileURL } from "node:url";
import threads from "node:worker_threads";
import { isPermitted } from "../permissions.ts";
import { wrapConstructor } from "../wrappers.ts";

const DATA_URL = /^data:(?<type>[^,]*?)(?<base64>;base64)?,(?<data>[^#]*)/;

/** Tests may stub these. */
const { Blob, URL } = globalThis;
const { createObjectURL } = URL;

/** Deno prints the URL of a module whose types it checks, and a `data:` URL would fill the screen. */
function moduleOf(code: string): string {
  return createObjectURL(new Blob([`// @ts-nocheck\n${code}`], { type: "text/javascript" }));
}

/** Runs in the worker, from its text. Its own module would otherwise see ours in `location` and `argv`. */
function showLocation(href: string): void {
  const value = new URL(href);
  Object.defineProperty(globalThis, "location", { value, configurable: true, enumerable: true });

  const { argv, getBuiltinModule } = globalThis.process;
  if (value.protocol === "file:") argv[1] = getBuiltinModule("node:url").fileURLToPath(href);
}

/** Runs in the worker, from its text. It imports a module that then takes itself for the main one. */
async function importAsMain(href: string, load: () => Promise<unknown>): Promise<void> {
  // Deno hands out messages during the import, before the module can listen for them.
  const held: MessageEvent[] = [];
  const hold = (event: Event): void => {
    event.stopImmediatePropagation();
    held.push(event as MessageEvent);
  };
  globalThis.addEventListener("message", hold);
  const release = (): void => {
    globalThis.removeEventListener("message", hold);
    for (const { data, ports } of held.splice(0)) {
      globalThis.dispatchEvent(new MessageEvent("message", { data, ports: [...ports] }));
    }
  };
  Reflect.set(globalThis, Symbol.for("groundwork.release"), release);

  const start = "import.meta.main = true;" +
    'queueMicrotask(globalThis[Symbol.for("groundwork.release")]);';
  globalThis.process.getBuiltinModule("node:module").registerHooks({
    load(url, context, loadNext) {
      const loaded = loadNext(url, context);
      if (url !== href) return loaded;
      return { ...loaded, source: String(loaded.source).replace(/^(?:#!.*\n)?/, `$&${start}`) };
    },
  });
  await load();
}

/** Returns the source of a module that is in memory. */
function sourceOf(url: URL): Blob | undefined {
  if (url.protocol === "blob:") return resolveObjectURL(url.href) as Blob | undefined;

  const { type, base64, data } = DATA_URL.exec(url.href)?.groups ?? {};
  if (data === undefined) return undefined;
  const text = unescape(data);
  return new Blob([base64 ? Buffer.from(text, "base64") : text], { type: type! });
}

/** Returns the statement that runs a worker's own module, which may ask whether it is the main one. */
function statementFor(url: URL): string {
  // A copy also lets the program revoke its URL as soon as the constructor has returned.
  const source = sourceOf(url);
  if (source !== undefined) {
    return `import "${
      createObjectURL(new Blob(["import.meta.main = true;", source], { type: source.type }))
    }";`;
  }

  const href = JSON.stringify(url.href);
  const text = url.protocol === "file:" ? Deno.readTextFileSync(url) : "";
  if (/\brequire\.main\b/.test(text) && /\.c?js$/.test(url.pathname) && !/^import\b/m.test(text)) {
    return 'process.getBuiltinModule("node:module")._load(process.argv[1], null, true);';
  }
  // A static import is loaded before any hook is there.
  return text.includes("import.meta.main")
    ? `await (${importAsMain})(${href}, () => import(${href}));`
    : `import ${href};`;
}

/** Tells whether Deno would load a module. If not, it should report that in its own words. */
function canStart(url: URL): boolean {
  if (url.protocol === "blob:") return resolveObjectURL(url.href) !== undefined;
  if (url.protocol !== "file:") return true;
  if (!isPermitted({ name: "read", path: url })) return false;
  return statSync(url, { throwIfNoEntry: false })?.isFile() === true;
}

/** Returns the URL of a module that runs the preload, and then a worker's own module. */
function startOf(url: URL, preloadUrl: string): string {
  const href = JSON.stringify(url.href);
  const firsts = [preloadUrl, moduleOf(`(${showLocation})(${href});`)];
  const own = statementFor(url);
  return moduleOf([...firsts.map((first) => `import "${first}";`), own].join("\n"));
}

/** @param preload Returns the statement that installs the preload. */
export function followWorkers(preload: () => string): void {
  const preloadUrls = new Map<string, string>();
  const start = (url: URL): string => {
    const code = preload();
    if (!preloadUrls.has(code)) preloadUrls.set(code, moduleOf(code));
    return startOf(url, preloadUrls.get(code)!);
  };

  wrapConstructor(globalThis, "Worker", ([script, ...rest], construct) => {
    const url = URL.parse(String(script), globalThis.location?.href);
    const isModule = (rest[0] as WorkerOptions | undefined)?.type === "module";
    return construct([url && isModule && canStart(url) ? start(url) : script, ...rest]);
  });

  wrapConstructor(threads, "Worker", ([script, ...rest], construct) => {
    if ((rest[0] as threads.WorkerOptions | undefined)?.eval) {
      // A directive such as "use strict" must stay first.
      const code = String(script).replace(/^(?:\s*(["'])use strict\1;?)?/, (start) => {
        return `${start};(0, eval)(${JSON.stringify(preload())});`;
      });
      return construct([code, ...rest]);
    }

    const url = script instanceof URL ? script : pathToFileURL(resolve(String(script)));
    if (!canStart(url)) return construct([script, ...rest]);
    // This class refuses a `blob:` URL.
    return construct([new URL(`data:text/javascript,import "${start(url)}";`), ...rest]);
  });
  syncBuiltinESMExports();
}
