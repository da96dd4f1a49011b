import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { createHash } from "node:crypto";
import { join } from "@std/path";
import { exposedPaths, temporaryFolder } from "../../../_internal/testing/folders.ts";
import { succeeds } from "../../../_internal/testing/programs.ts";
import type { ProgressOptions } from "../api.ts";
import { PlatformError } from "../platform_error.ts";
import type { SourcedDeployment } from "../spec.ts";
import { type Tree, web, writeTree } from "./_test_projects.ts";
import { createGitOps } from "./gitops.ts";
import { fixEnvironment } from "../../../_internal/testing/environment.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";

fixEnvironment();

const ignore = !succeeds("git", "--version");
const note = ignore ? " (ignored: git is not installed)" : "";
const START = { "deno.json": '{ "tasks": { "start": "deno run main.ts" }, /* comment */ }' };

/** A clone, and a host whose deploys are recorded and then run `onDeploy`. */
class Site implements AsyncDisposable {
  readonly deployed: SourcedDeployment[] = [];
  onDeploy: (options: ProgressOptions, path: string) => unknown = () => {};
  onPush = () => {};
  readonly folder = temporaryFolder();
  readonly clone = join(this.folder.path, "clone");
  readonly gitOps = createGitOps({
    folder: join(this.folder.path, "git"),
    api: {
      deploy: async (deployments, options) => {
        this.deployed.push(...deployments);
        await this.onDeploy(options!, (deployments[0]!.source as { path: string }).path);
      },
    },
  });
  readonly #server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, (request) => {
    if (request.method === "POST") this.onPush();
    return this.gitOps.handle(request);
  });
  readonly url = `http://127.0.0.1:${this.#server.addr.port}/git/shop.git`;

  spawn(...args: string[]): Deno.ChildProcess {
    return new Deno.Command("git", {
      args: ["-c", "user.name=Ada", "-c", "user.email=ada@example.com", ...args],
      cwd: this.clone,
      env: { GIT_CONFIG_GLOBAL: "/dev/null", LC_ALL: "C", no_proxy: "*" },
      stdout: "piped",
      stderr: "piped",
    }).spawn();
  }

  async git(...args: string[]): Promise<[isOk: boolean, output: string]> {
    const { success, stdout, stderr } = await this.spawn(...args).output();
    return [success, new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr)];
  }

  async commit(tree: Tree, message = "Change"): Promise<string> {
    writeTree(this.clone, tree);
    await this.git("init", "-b", "main");
    await this.git("add", ".");
    await this.git("commit", "--allow-empty", "-m", message);
    return (await this.git("rev-parse", "HEAD"))[1].trim();
  }

  async push(isOk: boolean, words: string, ...refs: string[]): Promise<void> {
    const [success, output] = await this.git("push", this.url, ...refs.length ? refs : ["main"]);
    assertEquals(success, isOk, output);
    assertStringIncludes(output, words);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.gitOps.close();
    await this.#server.shutdown();
    this.folder[Symbol.dispose]();
  }
}

ifAllowed.test(`a push deploys the compose file, else the Dockerfile, else the start task${note}`, {
  ignore,
}, async () => {
  await using site = new Site();
  await site.commit({ "README": "" });
  await site.push(false, "Nothing to deploy");
  const id = await site.commit(
    { "package.json": '{"scripts":{"start":"node ."}}' },
    "Café\n\nBody",
  );
  await site.push(true, "remote: Found a start task in package.json");
  assertEquals(site.deployed[0]!.note, `${id.slice(0, 7)} Café`);
  for (const tree of [START, { Dockerfile: "" }, web("environment: [HOME, A=$PATH]")]) {
    await site.commit(tree);
    await site.push(true, "remote: Found");
  }
  assertEquals(
    site.deployed.map(({ name, source, command, env }) => [name, source!.kind, command, env]),
    [
      ["shop", "folder", ["npm", "start"], undefined],
      ["shop", "folder", ["deno", "task", "start"], undefined],
      ["shop", "build", undefined, undefined],
      ["web", "image", undefined, { A: "" }],
    ],
  );
  assertEquals([...Deno.readDirSync(join(site.folder.path, "git/checkouts"))], []);
  const exposed = exposedPaths(join(site.folder.path, "git"));
  assert(!exposed.some((line) => /repositories \d+$/.test(line)));
});

ifAllowed.test(
  `a failed deploy fails the push, and the same push then works${note}`,
  { ignore },
  async () => {
    await using site = new Site();
    const id = await site.commit(START);
    site.onDeploy = () => Promise.reject(new PlatformError("failed", "It crashed:\n[shop-1] boom"));
    await site.push(false, "remote: [shop-1] boom");
    assertStringIncludes((await site.git("ls-remote", site.url))[1], "Repository not found");
    site.onDeploy = () => {};
    await site.push(true, "new branch");
    assertStringIncludes((await site.git("ls-remote", site.url))[1], `${id}\tHEAD`);
  },
);

ifAllowed.test(`only the default branch is deployed${note}`, { ignore }, async () => {
  await using site = new Site();
  await site.commit(START);
  await site.push(true, "Deploying", "main:trunk");
  await site.push(true, "takes a push to trunk", "main:topic");
  await site.push(true, "Deploying", "main:a", "main");
  await site.push(true, "takes a push to main", ":trunk");
  await site.push(false, "can't be deleted", ":main");
  assertEquals(site.deployed.length, 2);
  const [isOk, output] = await site.git("push", site.url.replace("shop", "My_Shop"), "main");
  assert(!isOk && output.includes("lower-case letters"), output);
});

ifAllowed.test(
  `progress shows while a deploy runs, and a second push waits for it${note}`,
  { ignore },
  async () => {
    await using site = new Site();
    const first = await site.commit(START), second = await site.commit({ a: "" });
    const gate = Promise.withResolvers<void>(), arrived = Promise.withResolvers<void>();
    site.onDeploy = ({ progress }) => (progress!("Starting shop-1"), gate.promise);
    const push = site.spawn("push", site.url, `${first}:refs/heads/main`);
    const output = push.stderr.pipeThrough(new TextDecoderStream()).getReader();
    for (let text = ""; !text.includes("Starting shop-1");) {
      const { done, value } = await output.read();
      assert(!done, text);
      text += value;
    }
    site.onPush = arrived.resolve;
    const late = site.push(false, "another push came first");
    await arrived.promise;
    gate.resolve();
    while (!(await output.read()).done);
    await Promise.all([late, push.stdout.cancel()]);
    assertEquals([(await push.status).success, site.deployed.length], [true, 1]);
    await site.push(true, `Deploying ${second.slice(0, 7)}`);
  },
);

ifAllowed.test(`a push completes when its client leaves, and fails when the node stops${note}`, {
  ignore,
}, async () => {
  await using site = new Site();
  const id = await site.commit(START), gate = Promise.withResolvers<void>();
  site.onDeploy = async ({ progress }) => {
    await gate.promise;
    progress!("Nobody reads this");
  };
  const pack = await site.spawn("bundle", "create", "-q", "-", "main").output();
  const command = `${"0".repeat(40)} ${id} refs/heads/main\0 report-status side-band-64k`;
  const response = await site.gitOps.handle(
    new Request(`${site.url}/git-receive-pack`, {
      method: "POST",
      headers: { "content-type": "application/x-git-receive-pack-request" },
      body: new Blob([
        `${(command.length + 4).toString(16).padStart(4, "0")}${command}0000`,
        pack.stdout.subarray(pack.stdout.indexOf("P".charCodeAt(0))),
      ]),
    }),
  );
  await response.body!.cancel();
  gate.resolve();
  while (!(await site.git("ls-remote", site.url))[1].includes(id));
  await site.commit({ a: "" });
  site.onDeploy = ({ signal }) => {
    site.gitOps.close();
    signal!.throwIfAborted();
  };
  await site.push(false, "The node is stopping");
});

ifAllowed.test(`a checkout has modes, links and large files, and reads nothing outside${note}`, {
  ignore,
}, async () => {
  await using site = new Site();
  writeTree(site.folder.path, { "private.txt": "hunter2" });
  writeTree(site.clone, { "bin/run é": "#!/bin/sh" });
  Deno.chmodSync(join(site.clone, "bin/run é"), 0o755);
  Deno.symlinkSync(join(site.folder.path, "private.txt"), join(site.clone, "link"));
  const oid = createHash("sha256").update("large").digest("hex");
  const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${oid}\nsize 5\n`;
  await site.commit({ ...START, "model.bin": pointer });
  await site.push(false, "Git LFS has not uploaded it");
  const upload = await fetch(`${site.url}/info/lfs/objects/${oid}`, {
    method: "PUT",
    body: "large",
  });
  assert(upload.ok, await upload.text());
  site.onDeploy = (_, path) => {
    assertEquals(Deno.statSync(join(path, "bin/run é")).mode! & 0o100, 0o100);
    assert(Deno.lstatSync(join(path, "link")).isSymlink);
    assertEquals(Deno.readTextFileSync(join(path, "model.bin")), "large");
  };
  await site.push(true, "new branch");
  const id = await site.commit(web("secrets: [a]", "secrets: { a: { file: link } }"));
  await site.push(false, 'compose.yaml:5: secrets.a.file: "link" is a link that leads out');
  await site.git("update-index", "--add", "--cacheinfo", `160000,${id},vendor`);
  await site.git("commit", "-m", "Add a submodule");
  await site.push(false, "submodules are not fetched");
  assertEquals(site.deployed.length, 1);
});
