// Needs Deno: system calls.
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { gzipSync, zstdCompressSync } from "node:zlib";
import type { TarHeader } from "../../../_internal/tar.ts";
import { collect, decompressed } from "../_streams.ts";
import { FakeKernel, HAS_FAKE_KERNEL, putFile } from "../_test_kernel.ts";
import { ContainerError } from "../container_error.ts";
import { RootFolder } from "../linux/root_folder.ts";
import { type Entry, fileEntry, pack, readEntries } from "./archive.ts";
import { extract, type ExtractOptions } from "./extract.ts";
import { lostFiles, writeListing } from "./layer_listing.ts";
import { walk } from "./pack.ts";

const ON_LINUX = { ignore: !HAS_FAKE_KERNEL };

/** Reads `folder/`, `file:text`, `link>target`, `hardlink=target` and `fifo|`. */
function entriesOf(text: string): Entry[] {
  const kinds: Record<string, TarHeader["kind"]> = {
    "/": "folder",
    ">": "link",
    "=": "hardlink",
    "|": "fifo",
  };
  return text.split(" ").map((word) => {
    const [, path, mark, rest] = /^(.*?)([:>=|]|\/$|$)(.*)/.exec(word)!;
    const [header, contents] = fileEntry(path!, rest!.length, [Buffer.from(rest!)], 0o750);
    return kinds[mark!]
      ? [{ ...header, kind: kinds[mark!]!, sizeBytes: 0, target: rest! }, []]
      : [header, contents];
  });
}

async function textOf(root: RootFolder): Promise<string> {
  const marks: Record<string, string> = {
      folder: "/",
      link: ">",
      hardlink: "=",
      fifo: "|",
      file: ":",
    },
    words = [];
  for await (
    const [{ path, kind, target = "" }, contents] of readEntries(pack(walk(root, ".", "")))
  ) {
    words.push(path + marks[kind] + target + Buffer.from(await collect(contents, Infinity, "")));
  }
  return words.join(" ");
}

Deno.test(
  "Layers replace, link and delete as the OCI's image specification says, and stay in their root",
  ON_LINUX,
  async () => {
    using kernel = new FakeKernel();
    const cases = [
      ["a/ a/b:1 c:2", "a:3 c/ c/d:4", "a:3 c/ c/d:4"],
      ["a/ a/b:1 c:2", "a/ a/.wh.b .wh.c .wh.absent absent/.wh.x", "a/"],
      ["a/ a/b:1 a/d/ a/d/e:1", "a/ a/c:2 a/d/ a/d/f:2 a/.wh..wh..opq", "a/ a/c:2 a/d/ a/d/f:2"],
      ["a:1", "a:2 .wh.a", "a:2"],
      ["a:1 p|", "b=a", "a:1 b=a p|"],
      ["real/ link>/real", "link/file:1 ../../up:2", "link>/real real/ real/file:1 up:2"],
      ["d/ d/link>../..", "d/link/file:1 ./", "d/ d/link>../.. file:1"],
      ["x:1", "a/ a/b/ a>x", "a>x x:1"],
    ];
    for (const [lower, upper, expected] of cases) {
      using root = RootFolder.open(Deno.makeTempDirSync({ dir: kernel.folder }));
      for (const layer of [lower!, upper!]) {
        await extract(root, entriesOf(layer), { isLayer: true });
      }
      assertEquals(await textOf(root), expected, upper);
    }
  },
);

Deno.test(
  "`extract()` sets owners, modes and times, makes devices, and keeps its limits",
  ON_LINUX,
  async () => {
    using kernel = new FakeKernel();
    using root = RootFolder.open(Deno.makeTempDirSync({ dir: kernel.folder }));
    const calls = async (text: string, more: Partial<TarHeader>, options?: ExtractOptions) => {
      await extract(
        root,
        entriesOf(text).map((
          [header, contents],
        ) => [{ ...header, uid: 5, gid: 6, ...more }, contents]),
        options,
      );
      return kernel.calls.splice(0).map((call) => call.replace(/ \S+/, "")).join(", ");
    };
    assertEquals(
      await calls("d/ d/f:1 g=d/f .wh.g", { mtimeMs: 1_500 }),
      "fchownat f 5 6, fchownat .wh.g 5 6, fchownat d 5 6",
    );
    assertEquals(
      ["d", "d/f"].map((path) => Deno.statSync(`${root.path}/${path}`)).map((
        { mode, mtime },
      ) => [mode! & 0o777, Number(mtime)]),
      [[0o750, 1_500], [0o750, 1_500]],
    );
    assertEquals(await calls("f", {}, { owner: { uid: 1, gid: 2 } }), "fchownat f 1 2");
    assertEquals(await calls("f", {}, { owner: "self" }), "");
    await assertRejects(() => calls("disk", { kind: "block", device: [8, 257] }));
    assertEquals(kernel.calls.splice(0)[0]!.replace(/ \S+/, ""), "mknodat disk 60600 100801");
    await assertRejects(
      () => calls("d:1", {}, { mayChangeKind: false }),
      ContainerError,
      "only one of the two",
    );
    await assertRejects(
      () => calls("a:12 b:34", {}, { maxBytes: 3 }),
      ContainerError,
      "more than 3 bytes",
    );
    await assertRejects(
      () => calls("d/.wh...", {}, { isLayer: true }),
      ContainerError,
      "not a valid whiteout",
    );
    await assertRejects(() => calls("\ufffd", {}), ContainerError, "not UTF-8");
    await assertRejects(() => calls("loop>loop loop/x", {}), Error, "too many symbolic links");
    putFile(`${kernel.root}/proc/self/uid_map`, "0 1000 1");
    kernel.calls.length = 0;
    assertEquals([await calls("disk", { kind: "character" }), await calls("f", {})], ["", ""]);
  },
);

Deno.test("A layer's listing finds files that are missing or short", ON_LINUX, async () => {
  using kernel = new FakeKernel();
  for (const name of ["a/gone", "cut", "grown", "same"]) {
    putFile(`${kernel.folder}/diff/${name}`, "12");
  }
  assertEquals(await lostFiles(kernel.folder), undefined);
  await writeListing(kernel.folder);
  Deno.removeSync(`${kernel.folder}/diff/a/gone`);
  putFile(`${kernel.folder}/diff/cut`, "1");
  putFile(`${kernel.folder}/diff/grown`, "123");
  assertEquals((await lostFiles(kernel.folder))!.sort(), ["/a/gone", "/cut"]);
  Deno.truncateSync(`${kernel.folder}/files`, 3);
  assertEquals(await lostFiles(kernel.folder), undefined);
});

Deno.test("`decompressed()` knows a compression that arrives a byte at a time", async () => {
  for (const compress of [gzipSync, zstdCompressSync, Buffer.from]) {
    const pieces = [...(compress as (text: string) => Buffer)("some text")].map((byte) =>
      Uint8Array.of(byte)
    );
    assertEquals(Buffer.from(await collect(decompressed(pieces), 9, "")).toString(), "some text");
  }
});
