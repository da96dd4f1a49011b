/** A stand-in for JSR on 127.0.0.1 that serves the project's packages, and the facades as `@std`. */
import { createHash } from "node:crypto";
import { join } from "@std/path";
import type { Package } from "./jsr_workspace.ts";
import { listFiles, readConfig, ROOT } from "../_project.ts";

const STD_IMPORT = /"jsr:(?<name>@std\/[\w-]+)@[^/"]+(?<subpath>[^"]*)"/g;

const read = (path: string) => Deno.readTextFileSync(join(ROOT, path));

/**
 * One package for each of `@std` that the project uses, made of the facades. The single files that
 * `importers` name are exported too, each as the facade of its barrel.
 */
export function facadePackages(importers: readonly Package[]): Package[] {
  const map: Record<string, string> = JSON.parse(read("import_map.json")).imports;
  const texts = importers.flatMap(({ files }) => [...files.values()]);
  for (const { groups } of texts.flatMap((text) => [...text.matchAll(STD_IMPORT)])) {
    const specifier = groups!["name"]! + groups!["subpath"]!;
    map[specifier] ??= map[specifier.slice(0, specifier.lastIndexOf("/"))]!;
  }

  const paths = listFiles(join(ROOT, ".ci", "std"));
  const files = new Map(paths.map((path) => [path.replace(".ci/std/", ""), read(path)]));
  const packages = Object.entries(readConfig().imports).filter(([name]) =>
    name.startsWith("@std/")
  );
  return packages.map(([name, target]) => {
    const exports = Object.entries(map)
      .filter(([specifier]) => `${specifier}/`.startsWith(`${name}/`))
      .map(([specifier, path]) => [specifier.replace(name, "."), path.replace("./.ci/std/", "./")]);
    return { name, version: target.split("^")[1]!, exports: Object.fromEntries(exports), files };
  });
}

/** Serves packages as JSR does, and tells `onRequest` the path of each request. */
export function serveRegistry(
  packages: readonly Package[],
  onRequest: (path: string) => void,
): Deno.HttpServer<Deno.NetAddr> {
  const routes = new Map<string, string>();
  for (const { name, version, exports, files } of packages) {
    const manifest: Record<string, unknown> = {};
    for (const [path, text] of files) {
      routes.set(`/${name}/${version}/${path}`, text);
      manifest[`/${path}`] = {
        checksum: `sha256-${createHash("sha256").update(text).digest("hex")}`,
      };
    }
    routes.set(
      `/${name}/meta.json`,
      JSON.stringify({ latest: version, versions: { [version]: {} } }),
    );
    routes.set(`/${name}/${version}_meta.json`, JSON.stringify({ manifest, exports }));
  }
  return Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, ({ url }) => {
    const { pathname } = new URL(url);
    onRequest(pathname);
    const text = routes.get(pathname);
    const headers = {
      "content-type": url.endsWith(".ts") ? "text/typescript" : "application/json",
    };
    return new Response(text, { status: text === undefined ? 404 : 200, headers });
  });
}
