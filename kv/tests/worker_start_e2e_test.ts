// Needs Deno: only Deno imports modules from the web.
import { assert, assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serve } from "../../web/mod.ts";

const ROOT = new URL("../..", import.meta.url);
const COUNT = 30_000;
/** Ends a program that hangs. */
const PATIENCE_MS = 200_000;

/** Writes enough for flushes and compactions, again and again until both workers have been asked for. */
const PROGRAM = `
  const [origin] = Deno.args;
  const { Database } = await import(origin + "/kv/mod.ts");
  const options = { compaction: "worker", memtableBytes: 500_000, compression: "none" };
  const db = await Database.open("data", options);
  const keyOf = (index) => new TextEncoder().encode(String(index * 7919 % ${COUNT}));
  do {
    for (let index = 0; index < ${COUNT}; index++) await db.put(keyOf(index), new Uint8Array(100));
    await db.compactRange();
  } while (await (await fetch(origin + "/stop")).text() !== "true");
  console.log([...db.keys()].length);
  await db.close();`;

const REGISTRIES: Record<string, (released: Promise<void>) => Promise<Response>> = {
  "does not answer": (released) => released.then(() => new Response(null, { status: 503 })),
  "refuses": () => Promise.resolve(new Response(null, { status: 404 })),
};

for (const [name, respond] of Object.entries(REGISTRIES)) {
  ifAllowed.test(`\`Database\` writes on, in silence, where the registry ${name} for its workers`, async () => {
    using folder = temporaryFolder();
    const released = Promise.withResolvers<void>();
    const workers = new Set<string>();
    await using registry = await serve({ hostname: "127.0.0.1", port: 0 }, (request) => {
      const { pathname } = new URL(request.url);
      if (pathname === "/stop") return new Response(String(workers.size === 2));
      const headers = { "content-type": "application/typescript" };
      if (!pathname.endsWith("_worker.ts")) {
        return new Response(Deno.readFileSync(new URL(`.${pathname}`, ROOT)), { headers });
      }
      workers.add(pathname);
      return respond(released.promise);
    });

    Deno.writeTextFileSync(`${folder.path}/main.js`, PROGRAM);
    const flags = [...STD_FLAGS, "-A", "--quiet", "--no-lock", `--reload=${registry.url}`];
    const { stdout, stderr, success } = await new Deno.Command(Deno.execPath(), {
      args: ["run", ...flags, "main.js", registry.url],
      cwd: folder.path,
      signal: AbortSignal.timeout(PATIENCE_MS),
    }).output();
    released.resolve();

    const decoder = new TextDecoder();
    assertEquals([decoder.decode(stdout), decoder.decode(stderr)], [`${COUNT}\n`, ""]);
    assert(success);
  });
}
