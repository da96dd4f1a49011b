import { assertEquals } from "@std/assert";
import { dirname, join } from "@std/path/posix";
import { ON_DEMAND } from "../build/jsr_packages.ts";
import { ROOT } from "../_project.ts";
import { unitOf } from "./_layers.ts";
import { importsOf } from "../_imports.ts";

const WEBSOCKET_SERVER = {
  ...{ "web": 4, "web/request": 3, "web/response": 1, "web/failures": 1 },
  ...{ "web/server": 6, "web/websocket": 17, "web/http2": 1 },
};

/**
 * What a main entry may bring besides the floor and its own unit: folders, each with its most
 * files. Whoever raises a number should first look for a lighter entrance, such as an
 * `internal.ts`.
 */
const ALLOWED: Readonly<Record<string, Record<string, number>>> = {
  parser: { "parser/json": Infinity, "parser/json/compiled": 5, "parser/regexp": 8 },
  web: { "web/proxy": Infinity, "parser/go_template/syntax": 7 },
  kv: {},
  rpc: {
    // The registry is an `App` on a server, and the client dials WebSockets through proxies.
    ...{ "web": 12, "web/server": 28, "web/static": 10, "web/middleware": 9 },
    ...{ "web/core": 2, "web/features": 8, "web/routing": 12 },
    ...{ "web/request": 23, "web/response": 7, "web/failures": 2 },
    ...{ "web/websocket": 25, "web/http_client": 20, "web/http2": 30, "web/telemetry": 2 },
  },
  raft: {
    ...{ "rpc": 17, "rpc/calls": 10, "rpc/connection": 10, "rpc/codecs": 6, "rpc/balancing": 1 },
    ...{ "rpc/http": 3, "rpc/core": 4 },
    ...WEBSOCKET_SERVER,
  },
  cache: {},
  orm: {},
  git: { "parser/regexp": 6 },
};

/**
 * Lists the files that `deno cache` fetches for an entry: with its types, and what it loads late.
 */
function filesOf(entry: string): string[] {
  const files = new Set([entry]);
  for (const file of files) {
    const source = Deno.readTextFileSync(join(ROOT, file));
    const programs = source.matchAll(/(?<!^ \*.*)(?:new URL|meta\.resolve)\("(\.[^"]+\.ts)"/gm);
    for (const specifier of [...importsOf(source), ...programs.map((match) => match[1]!)]) {
      const target = join(dirname(file), specifier);
      if (specifier.startsWith(".") && ON_DEMAND[file]?.server !== target) files.add(target);
    }
  }
  return [...files];
}

for (const [name, allowed] of Object.entries(ALLOWED)) {
  Deno.test(`\`${name}\` loads only what it uses of other units`, () => {
    const foreign = filesOf(`${name}/mod.ts`)
      .filter((file) => ![name, "_internal"].includes(unitOf(file)));
    const tooMany = [...Map.groupBy(foreign, (file) => dirname(file))]
      .filter(([folder, files]) => files.length > (allowed[folder] ?? 0))
      .map(([folder, files]) => `${files.length} files of ${folder}`);
    assertEquals(tooMany, []);
  });
}
