import { assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { dirname, join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { systemClock } from "../../_internal/time.ts";
import { FileCache } from "./_file_cache.ts";
import { staticFiles } from "./static.ts";

const MODIFIED = new Date("2020-01-01T00:00:00Z");

function write(path: string, text: string): void {
  Deno.writeTextFileSync(path, text);
  Deno.utimeSync(path, MODIFIED, MODIFIED);
}

function get(path: string, headers: HeadersInit = {}): Promise<Response> {
  return staticFiles({ root: dirname(path) })(new Request("http://localhost/a.txt", { headers }));
}

/** A file, and a clock that stands still when the file has the given age. */
function fileOfAge(ageMs: number) {
  const folder = temporaryFolder();
  const path = join(Deno.realPathSync(folder.path), "a.txt");
  write(path, "first");

  const { now, monotonic } = systemClock;
  const { openSync } = Deno;
  const file = {
    path,
    opens: 0,
    elapsedMs: monotonic(),
    [Symbol.dispose]() {
      Object.assign(systemClock, { now, monotonic });
      Object.assign(Deno, { openSync });
      folder[Symbol.dispose]();
    },
  };
  Object.assign(systemClock, {
    now: () => Deno.statSync(path).ctime!.getTime() + ageMs,
    monotonic: () => file.elapsedMs,
  });
  Object.assign(Deno, {
    openSync(...args: Parameters<typeof openSync>) {
      file.opens++;
      return openSync(...args);
    },
  });
  return file;
}

Deno.test("an unchanged small file is opened once a second, and each response has its own bytes", async () => {
  using file = fileOfAge(5_000);
  for (let round = 0; round < 3; round++) {
    const { value } = await (await get(file.path)).body!.getReader().read();
    assertEquals(new TextDecoder().decode(value), "first");
    value!.fill(0);
  }
  assertEquals(await (await get(file.path, { range: "bytes=1-3" })).text(), "irs");
  assertEquals(file.opens, 1);

  file.elapsedMs += 1_001;
  await (await get(file.path)).text();
  assertEquals(file.opens, 2);
});

Deno.test("a kept file is read again after a change that keeps its size and `mtime`", async () => {
  using file = fileOfAge(5_000);
  await (await get(file.path)).text();

  const { ctime } = Deno.statSync(file.path);
  while (Deno.statSync(file.path).ctime!.getTime() === ctime!.getTime()) {
    await delay(1);
    write(file.path, "other");
  }
  assertEquals(await (await get(file.path)).text(), "other");
});

Deno.test("a file that could change within the tick of its times is not kept", async () => {
  using file = fileOfAge(1_999);
  await (await get(file.path)).text();
  await (await get(file.path)).text();
  assertEquals(file.opens, 2);
});

Deno.test("the cache of files holds at most 8 MiB, and makes room as entries expire", () => {
  using file = fileOfAge(5_000);
  const info = { ...Deno.statSync(file.path), size: 131_072 };
  const paths = Array.from({ length: 100 }, (_, index) => `${file.path}.${index}`);

  const cache = new FileCache();
  for (const path of paths) cache.prepare(path, info)!(new Uint8Array(info.size));
  assertEquals(paths.filter((path) => cache.find(path, info)).length, 64);

  file.elapsedMs += 1_001;
  cache.prepare(file.path, info)!(new Uint8Array(info.size));
  assertEquals(cache.find(file.path, info)?.length, info.size);
});
