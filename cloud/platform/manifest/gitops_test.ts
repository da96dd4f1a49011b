// deno-lint-ignore-file no-control-regex -- the bands of a response
import { assert, assertEquals, assertMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { deflateSync } from "node:zlib";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { memoryFolder } from "../_test_stubs.ts";
import { PlatformError } from "../platform_error.ts";
import type { SourcedDeployment } from "../spec.ts";
import { createGitOps } from "./gitops.ts";

/** Files by their mode and name, as a tree has them, in its order. */
type Files = { [entry: string]: string | Files };

const NONE = "0".repeat(40), TYPES = ["", "commit", "tree", "blob"];
const START = { "100644 deno.json": '{ "tasks": { "start": "deno run main.ts" } }' };
const sha1 = (...parts: Uint8Array[]) => createHash("sha1").update(Buffer.concat(parts)).digest();
const line = (text: string) => `${(text.length + 4).toString(16).padStart(4, "0")}${text}`;

/** Returns a commit's ID, and a pack (gitformat-pack) with all that it needs. */
function commitOf(files: Files, parent = NONE): [id: string, pack: Uint8Array] {
  const objects = new Map<string, Uint8Array>();
  const add = (type: string, bytes: Uint8Array) => {
    const id = sha1(Buffer.from(`${type} ${bytes.length}\0`), bytes), { length } = bytes;
    const head = Uint8Array.of(0x80 | TYPES.indexOf(type) << 4 | length & 15, length >> 4);
    objects.set(id.toString("hex"), Buffer.concat([head, deflateSync(bytes)]));
    return id;
  };
  const addAll = (content: string | Files): Buffer => {
    if (typeof content === "string") return add("blob", Buffer.from(content));
    const entries = Object.entries(content).flatMap((
      [name, one],
    ) => [Buffer.from(`${name}\0`), addAll(one)]);
    return add("tree", Buffer.concat(entries));
  };
  const who = "Ada <ada@example.com> 0 +0000",
    parents = parent === NONE ? "" : `parent ${parent}\n`;
  const tree = addAll(files).toString("hex");
  const id = add(
    "commit",
    Buffer.from(`tree ${tree}\n${parents}author ${who}\ncommitter ${who}\n\nA\tchange\n\nBody\n`),
  );
  const pack = Buffer.concat([
    Buffer.from("PACK\0\0\0\x02\0\0\0"),
    Uint8Array.of(objects.size),
    ...objects.values(),
  ]);
  return [id.toString("hex"), Buffer.concat([pack, sha1(pack)])];
}

class Site implements AsyncDisposable {
  readonly folder = memoryFolder();
  readonly deployed: SourcedDeployment[] = [];
  readonly logged: string[] = [];
  readonly heads = new Map<string, string>();
  onDeploy: (path: string) => unknown = () => {};
  readonly gitOps = createGitOps({
    folder: this.folder.path,
    log: ({ message }) => void this.logged.push(message),
    api: {
      deploy: async (deployments) => {
        await this.onDeploy((deployments[0]!.source as { path: string }).path);
        this.deployed.push(...deployments);
      },
    },
  });

  fetch(path: string, init?: RequestInit): Promise<Response> {
    return this.gitOps.handle(new Request(`http://node/git/${path}`, init));
  }

  /** Pushes a commit, or without files a deletion, and returns the response's text. */
  async push(
    files: Files | undefined,
    branch = "main",
    capabilities = "side-band-64k",
  ): Promise<string> {
    await (await this.fetch("shop.git/info/refs?service=git-receive-pack")).text();
    const old = this.heads.get(branch) ?? NONE,
      [id, pack] = files ? commitOf(files, old) : [NONE, ""];
    const response = await this.fetch("shop.git/git-receive-pack", {
      method: "POST",
      headers: { "content-type": "application/x-git-receive-pack-request" },
      body: new Blob([
        line(`${old} ${id} refs/heads/${branch}\0 report-status ${capabilities}`),
        "0000",
        pack as string,
      ]),
    });
    const text = await response.text();
    if (text.includes("ok refs/")) this.heads.set(branch, id);
    return text;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.gitOps.close();
    this.folder[Symbol.dispose]();
  }
}

ifAllowed.test("`createGitOps()` deploys the default branch, by the first file that says how", async () => {
  await using site = new Site();
  const npm = (more: string) => ({
    "100644 package.json": `{"scripts":{"start":"node ."}${more}}`,
  });
  assertMatch(
    await site.push({ "100644 deno.json": "{}" }, "trunk"),
    /Nothing to deploy[^]*ng refs\/heads\/trunk the deploy failed/,
  );
  assertMatch(
    await site.push({ "100644 deno.json": "{" }, "trunk"),
    /error: Cannot read deno.json/,
  );
  assertMatch(
    await site.push(npm(',"dependencies":{"a":"1"}'), "trunk"),
    /Deploying \w{7} A change\n[^]*not installed[^]*ok refs/,
  );
  assertMatch(
    await (await site.fetch("shop.git/info/refs?service=git-upload-pack")).text(),
    /symref=HEAD:refs\/heads\/trunk/,
  );
  assertMatch(await site.push(START, "topic"), /Nothing is deployed: that takes a push to trunk/);
  assert(!(await site.push(npm(""))).includes("not installed"));
  assertEquals(
    await site.push({ "100644 Dockerfile": "", ...START }, "main", ""),
    `${line("unpack ok\n")}${line("ok refs/heads/main\n")}0000`,
  );
  await site.push({ "100644 compose.yaml": "services: { web: { image: nginx } }", ...START });
  assertEquals(
    site.deployed.map(({ name, project, source, command }) =>
      `${name} ${project} ${source!.kind} ${command}`
    ),
    [
      "shop shop folder npm,start",
      "shop shop folder npm,start",
      "shop shop build undefined",
      "web shop image undefined",
    ],
  );
  assertMatch(
    await (await site.fetch("shop.git/info/refs?service=git-upload-pack")).text(),
    /symref=HEAD:refs\/heads\/main/,
  );
  assertMatch(await site.push(undefined), /can't be deleted/);
  assertMatch(await site.push(undefined, "topic"), /ok refs/);
  assertEquals(site.logged, Array(4).fill("Deployed a push"));
});

ifAllowed.test("`createGitOps()` fails a push whose deploy fails, or that another has overtaken", async () => {
  await using site = new Site();
  for (const error of [new PlatformError("failed", "one\ntwo"), new Error("one\ntwo")]) {
    site.onDeploy = () => Promise.reject(error);
    assertMatch(await site.push(START), /\x02error: one\n0009\x02two\n[^]*the deploy failed/);
  }
  assertEquals(site.logged, ["Cannot deploy a push"]);
  site.onDeploy = () => {};
  const both = await Promise.all([site.push(START), site.push({ ...START, "100644 z": "" })]);
  assertEquals([
    both.filter((text) => text.includes("another push came first")).length,
    site.deployed.length,
  ], [1, 1]);
  assertEquals((await site.fetch("My_Shop.git/info/refs")).status, 404);
  assertEquals(
    (await site.fetch("shop.git/git-receive-pack", { method: "POST", body: "" })).status,
    415,
  );
  await site.gitOps.close();
  assertEquals((await site.fetch("shop.git/info/refs")).status, 503);
});

ifAllowed.test("A checkout has modes, links and large files, and no submodules", {
  ignore: Deno.build.os === "windows",
}, async () => {
  await using site = new Site();
  const oid = createHash("sha256").update("large").digest("hex");
  const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${oid}\nsize 5\n`;
  const files = {
    ...START,
    "120000 link": "run",
    "100644 model": pointer,
    "100755 run": "#!/bin/sh",
    "40000 src": { "100644 main.ts": "main" },
  };
  assertMatch(await site.push(files), /"model": Git LFS has not uploaded it/);
  await (await site.fetch(`shop.git/info/lfs/objects/${oid}`, { method: "PUT", body: "large" }))
    .text();
  site.onDeploy = (path) => {
    assertEquals(["run", "model"].map((name) => Deno.statSync(`${path}/${name}`).mode! & 0o100), [
      0o100,
      0,
    ]);
    assertEquals(Deno.readTextFileSync(`${path}/src/main.ts`), "main");
    assertEquals(["link", "model"].map((name) => Deno.readTextFileSync(`${path}/${name}`)), [
      "#!/bin/sh",
      "large",
    ]);
  };
  assertMatch(await site.push(files), /ok refs/);
  assertMatch(await site.push({ "160000 vendor": "" }), /submodules are not fetched/);
  assertMatch(await site.push({ "100644 a\ufffd": "" }), /its name is not UTF-8/);
});
