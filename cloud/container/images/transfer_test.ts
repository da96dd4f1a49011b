// Needs Deno: system calls.
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { gzipSync } from "node:zlib";
import { serve } from "../../../web/server/mod.ts";
import { digestOf } from "../_ids.ts";
import { FakeKernel, HAS_FAKE_KERNEL, putFile } from "../_test_kernel.ts";
import { tarOf } from "../_test_machine.ts";
import { ContainerError } from "../container_error.ts";
import { checkManifest, choosePlatform, MEDIA } from "./formats.ts";
import { ImageStore } from "./image_store.ts";
import { parsePlatform, parseReference } from "./reference.ts";
import { Registry } from "./registry.ts";
import { load, openRegistry } from "./transfer.ts";

const ON_LINUX = { ignore: !HAS_FAKE_KERNEL };
const { signal } = new AbortController();
const describe = (bytes: Uint8Array | string) => ({
  mediaType: "",
  digest: digestOf(bytes),
  size: bytes.length,
});

Deno.test("`choosePlatform()` takes the first manifest that fits, and `checkManifest()` wants digests and sizes", () => {
  const manifests = ["arm/v6", "arm/v7", "amd64"].map((name) => ({
    ...describe(name),
    platform: parsePlatform(`linux/${name}`),
  }));
  const chosen = (name: string) =>
    manifests.indexOf(choosePlatform({ manifests }, parsePlatform(`linux/${name}`)) as never);
  assertEquals(["arm", "arm/v7", "x86_64/v2"].map(chosen), [0, 1, 2]);
  assertThrows(() => chosen("s390x"), ContainerError, "only for linux/arm");
  for (const wrong of [{ digest: "md5:0" }, { size: -1 }, { size: 0.5 }, { size: 5 << 20 }]) {
    assertThrows(
      () => checkManifest({ config: { ...describe(""), ...wrong }, layers: [] }),
      ContainerError,
    );
  }
});

Deno.test(
  "An OCI archive is checked by its digests, and a store notices what it loses",
  ON_LINUX,
  async () => {
    using kernel = new FakeKernel();
    const losses: string[] = [], files: Record<string, Uint8Array | string> = {};
    const open = () =>
      new ImageStore(
        `${kernel.folder}/images`,
        () => undefined,
        (_, remedy) => losses.push(remedy),
      );
    const add = (value: object) => {
      const bytes = value instanceof Uint8Array ? value : JSON.stringify(value);
      files[`blobs/sha256/${digestOf(bytes).slice(7)}`] = bytes;
      return describe(bytes);
    };
    const tar = await tarOf({ a: "1" }),
      layer = { ...add(gzipSync(tar)), mediaType: `${MEDIA.layer}+gzip` };
    const manifest = add({
      config: add({ rootfs: { diff_ids: [digestOf(tar)] } }),
      layers: [layer],
    });
    const named = (name: string) => ({
      annotations: { "org.opencontainers.image.ref.name": name },
    });
    files["index.json"] = JSON.stringify({
      manifests: [{ ...add({ manifests: [manifest] }), ...named("app:1") }, {
        ...manifest,
        ...named("1"),
      }],
    });
    const store = open(), layerPath = `blobs/sha256/${layer.digest.slice(7)}`;
    await assertRejects(
      async () => load(store, [await tarOf({ ...files, [layerPath]: new Uint8Array(layer.size) })]),
      ContainerError,
      "another digest",
    );
    assertEquals(
      (await load(store, [await tarOf(files)])).map(([, names]) => names),
      [["app:1"], []],
    );
    assertEquals([store.find(store.get("app:1").id.slice(7, 11))?.names, store.find("app")], [
      new Set(["app:1"]),
      undefined,
    ]);
    assertEquals([open().list().length, losses], [1, []]);
    Deno.truncateSync(store.blobPath(layer), 1);
    assertEquals([open().list().length, losses], [0, ["remove the image app:1"]]);
  },
);

Deno.test(
  "A download continues its file, and the login stays with its own host",
  ON_LINUX,
  async () => {
    using kernel = new FakeKernel();
    const blob = describe("0123456789"), path = `${kernel.folder}/part`, seen: string[] = [];
    let ignoresRanges = false;
    await using storage = serve({ port: 0, hostname: "127.0.0.1" }, ({ headers }) => {
      seen.push(`${headers.get("authorization")} ${headers.get("range")}`);
      const from = ignoresRanges ? 0 : Number(/\d+/.exec(headers.get("range") ?? "0"));
      return new Response("0123456789".slice(from), { status: from > 0 ? 206 : 200 });
    });
    await using server = serve(
      { port: 0, hostname: "127.0.0.1" },
      ({ headers }) =>
        headers.get("authorization") === "Bearer t"
          ? Response.redirect(`http://127.0.0.1:${storage.port}`, 302)
          : new Response(null, { status: 403 }),
    );
    await using registry = new Registry(
      `http://127.0.0.1:${server.port}/`,
      "app",
      { registrytoken: "t" },
      [],
      signal,
    );
    for (const start of ["0123", "too long a start", "xyz"]) {
      ignoresRanges = start === "xyz";
      putFile(path, start);
      await registry.download(blob, path, () => {});
      assertEquals(Buffer.from(Deno.readFileSync(path)).toString(), "0123456789");
    }
    assertEquals(seen, ["null bytes=4-", "null null", "null bytes=3-"]);
    for (const wrong of [{ size: 9 }, { digest: digestOf("") }]) {
      await assertRejects(
        () => registry.download({ ...blob, ...wrong }, path, () => {}),
        ContainerError,
        "another digest or size",
      );
    }
    await assertRejects(
      () => registry.manifest(digestOf("")),
      ContainerError,
      "another digest",
    );
    await using anonymous = new Registry(`http://127.0.0.1:${server.port}`, "app", {}, [], signal);
    assertEquals((await assertRejects(() => anonymous.ping(), ContainerError)).code, "denied");
  },
);

Deno.test(
  "Mirrors come first for Docker Hub alone, and plain HTTP is for this machine and insecure registries",
  ON_LINUX,
  async () => {
    using kernel = new FakeKernel();
    const settings = {
      "registry-mirrors": ["http://mirror.test"],
      "insecure-registries": ["open.test"],
    };
    const attempts = async (name: string, failure: Error, usesMirrors = true) => {
      let count = 0;
      const fail = () => Promise.reject((count++, failure));
      const transfer = { settings, certificates: kernel.folder, credentials: {}, signal };
      const { code, message } = await assertRejects(
        () => openRegistry(parseReference(name), transfer, fail, usesMirrors),
        ContainerError,
      );
      return `${count} ${code}${message.includes("ca.crt") ? " ca.crt" : ""}`;
    };
    const broken = new Error("refused"),
      absent = new ContainerError("not_found", "no"),
      untrusted = new Error("bad certificate");
    assertEquals(
      [
        await attempts("app", absent),
        await attempts("app", absent, false),
        await attempts("app", untrusted),
        await attempts("closed.test/app", broken),
        await attempts("open.test/app", broken),
        await attempts("localhost:1/app", absent),
        await attempts("open.test/app", untrusted),
      ],
      [
        "2 not_found",
        "1 not_found",
        "2 failed ca.crt",
        "1 failed",
        "2 failed",
        "1 not_found",
        "1 failed ca.crt",
      ],
    );
  },
);
