import { assertEquals, assertNotEquals, assertRejects } from "@std/assert";
import { tarEnd, type TarHeader, tarHeader, TarReader } from "../../../_internal/tar.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { PlatformError } from "../platform_error.ts";
import { namesIn } from "./files.ts";
import { TestHosts } from "./_test_hosts.ts";
import { unpack } from "./_unpack.ts";
import { pack, packFiles } from "./pack.ts";

function write(folder: string, files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    Deno.mkdirSync(`${folder}/${path}`.replace(/\/[^/]*$/, ""), { recursive: true });
    Deno.writeTextFileSync(`${folder}/${path}`, text);
  }
}

async function pathsOf(archive: AsyncIterable<Uint8Array>): Promise<string[]> {
  const reader = new TarReader(ReadableStream.from(archive)), paths: string[] = [];
  for (let header; (header = await reader.next());) paths.push(header.path);
  return paths;
}

ifAllowed.test("`pack()` gives the same bytes for the same files, and keeps modes and links", async () => {
  using folder = temporaryFolder();
  const [a, b] = [`${folder.path}/a`, `${folder.path}/b`];
  write(a, { "z 😀": "x".repeat(600_000), [`${"long/".repeat(30)}file`]: "", "run": "#!/bin/sh" });
  Deno.chmodSync(`${a}/run`, 0o751);
  Deno.symlinkSync("/etc/hosts", `${a}/link`);
  Deno.utimeSync(`${a}/run`, 5, 5);
  await unpack(ReadableStream.from(pack(a, "folder")), b);
  const bytesOf = async (path: string) =>
    await new Response(ReadableStream.from(pack(path, "folder"))).text();
  assertEquals(await bytesOf(b), await bytesOf(a));
  assertEquals([Deno.statSync(`${b}/run`).mode! & 0o777, Deno.readLinkSync(`${b}/link`)], [
    0o751,
    "/etc/hosts",
  ]);
  Deno.chmodSync(`${b}/run`, 0o644);
  assertNotEquals(await bytesOf(b), await bytesOf(a));
});

ifAllowed.test("`pack()` leaves out .git and what .dockerignore lists, but not of a root file system", async () => {
  using folder = temporaryFolder();
  const ignored = "\ufeffDockerfile\r\ntmp\r\n!tmp/keep\r\n";
  write(folder.path, {
    ".git/HEAD": "",
    ".dockerignore": ignored,
    "Dockerfile": "",
    "tmp/a": "",
    "tmp/keep": "",
  });
  assertEquals(await pathsOf(pack(folder.path, "folder")), [".dockerignore", "tmp/keep"]);
  assertEquals((await pathsOf(pack(folder.path, "folder", "./Dockerfile")))[1], "Dockerfile");
  const { path } = folder;
  assertEquals((await pathsOf(packFiles({ kind: "build", path })))[1], "Dockerfile");
  assertEquals((await pathsOf(pack(folder.path, "rootfs"))).length, 7);
});

ifAllowed.test("`pack()` refuses a .dockerignore in UTF-16, whose rules would match nothing", async () => {
  using folder = temporaryFolder();
  Deno.writeFileSync(`${folder.path}/.dockerignore`, Uint8Array.of(0xff, 0xfe, 0x61, 0));
  const packAll = () => pathsOf(pack(folder.path, "folder"));
  await assertRejects(packAll, PlatformError, ".dockerignore: it is not UTF-8");
});

ifAllowed.test("`pack()` refuses a folder that is missing, empty or too large before its first byte", async () => {
  using folder = temporaryFolder();
  const codeOf = async (path: string) =>
    (await assertRejects(() => pack(path, "folder")[Symbol.asyncIterator]().next(), PlatformError))
      .code;
  assertEquals(await codeOf(`${folder.path}/missing`), "not_found");
  assertEquals(await codeOf(folder.path), "invalid_argument");
  write(folder.path, { sparse: "" });
  Deno.truncateSync(`${folder.path}/sparse`, 2 ** 30);
  assertEquals(await codeOf(folder.path), "too_large");
});

ifAllowed.test("`unpack()` writes nothing outside its folder", async () => {
  using folder = temporaryFolder();
  const outside = `${folder.path}/outside`;
  write(outside, { kept: "" });
  const link = { path: "link", kind: "link", target: outside } as const;
  const archives: Partial<TarHeader>[][] = [
    [{ path: "../outside/file" }],
    [{ path: `${outside}/file` }],
    [link, { path: "link/file" }],
    [link, { ...link, path: "link/inner" }],
    [link, { path: "hard", kind: "hardlink", target: "link/kept" }],
    [{ path: "hard", kind: "hardlink", target: "../outside/kept" }],
  ];
  for (const [index, entries] of archives.entries()) {
    const headers = entries.map((entry) =>
      tarHeader({ path: "", kind: "file", sizeBytes: 0, mode: 0o644, mtimeMs: 0, ...entry })
    );
    await assertRejects(() =>
      unpack(ReadableStream.from([...headers, tarEnd()]), `${folder.path}/${index}`)
    );
    assertEquals(namesIn(outside), ["kept"]);
  }
});

ifAllowed.test("`copyTo()` passes over a damaged copy, and `prune()` keeps what is listed or recent", async () => {
  await using hosts = new TestHosts();
  const [one, , three] = [await hosts.open(), await hosts.open("two"), await hosts.open("three")];
  const artifact = await hosts.store(one), other = await hosts.store(three, { other: "" });
  const pathOf = (node: string, { digest } = artifact) =>
    `${hosts.folder.path}/${node}/artifacts/${digest.replace(":", "-")}.tar`;
  await one.copyTo("two", artifact);
  Deno.writeTextFileSync(pathOf("one"), "damage");
  await one.copyTo("three", artifact);
  assertEquals(Deno.readFileSync(pathOf("three")), Deno.readFileSync(pathOf("two")));
  assertEquals(await three.storageBytes(), artifact.sizeBytes + other.sizeBytes);
  const count = async (...digests: string[]) => {
    await three.prune(new Set(digests));
    return namesIn(`${hosts.folder.path}/three/artifacts`).length;
  };
  Deno.utimeSync(pathOf("three", other), 0, 0);
  assertEquals([await count(other.digest), await count()], [2, 1]);
  await assertRejects(() => three.copyTo("one", other), PlatformError, "no node has them");
});

ifAllowed.test("`pack()` takes a file, an empty folder or all of a folder for a mount", async () => {
  using folder = temporaryFolder();
  write(folder.path, { "a/.dockerignore": "b", "a/b": "", "a/.git/HEAD": "" });
  Deno.mkdirSync(`${folder.path}/empty`);
  const paths = async (name: string) =>
    (await pathsOf(pack(`${folder.path}/${name}`, "mount"))).map((path) => path.replace(/\/$/, ""));
  assertEquals(await paths("a"), ["mounted", "mounted/.dockerignore", "mounted/b"]);
  assertEquals([await paths("a/b"), await paths("empty")], [["mounted"], ["mounted"]]);
});

ifAllowed.test("`pack()` has hard links only in a root file system, and owners only in a mount", async () => {
  using folder = temporaryFolder();
  write(folder.path, { a: "text", c: "", d: "" });
  Deno.linkSync(`${folder.path}/a`, `${folder.path}/b`);
  if (Deno.uid() === 0) Deno.chownSync(`${folder.path}/a`, 7, 7);
  const { uid } = Deno.statSync(`${folder.path}/a`);
  for (
    const [kind, second, owner] of [["rootfs", "hardlink", 0], ["folder", "file", 0], [
      "mount",
      "file",
      uid,
    ]] as const
  ) {
    const reader = new TarReader(ReadableStream.from(pack(folder.path, kind)), {
        fileSystem: true,
      }),
      headers: TarHeader[] = [];
    for (let header; (header = await reader.next());) {
      if (header.kind !== "folder") headers.push(header);
    }
    assertEquals([headers.map(({ kind }) => kind), headers[0]!.uid ?? 0], [[
      "file",
      second,
      "file",
      "file",
    ], owner]);
  }
  await assertRejects(
    () => pathsOf(pack(`${folder.path}/a`, "folder")),
    PlatformError,
    "it is not a folder",
  );
});
