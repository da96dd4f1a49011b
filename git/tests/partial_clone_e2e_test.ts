import { assertEquals, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { temporaryDirectory } from "../_files.ts";
import { ENV } from "./_test_support.ts";
import { Git } from "../git.ts";
import { createGitHost } from "../transport/host.ts";

const options = { env: ENV };

/** Makes a repository whose file `f` has a version in each of four commits. */
async function makeSource(directory: string): Promise<Git> {
  const git = await Git.init(directory, { ...options, initialBranch: "main" });
  await git.setConfig("uploadpack.allowFilter", "true");
  await git.setConfig("uploadpack.allowAnySHA1InWant", "true");
  for (const text of ["1", "2", "3", "4"]) {
    await Deno.writeTextFile(`${directory}/f`, text);
    await git.stage(["f"]);
    await git.commit(text);
  }
  return git;
}

ifAllowed.test("a partial clone fetches from a host in the same process", async () => {
  using root = temporaryDirectory();
  const source = await makeSource(`${root.path}/source`);
  await source.run(["clone", "--bare", ".", "../host/r.git"]);
  const hosted = await Git.open(`${root.path}/host/r.git`, options);
  await hosted.setConfig("uploadpack.allowFilter", "true");
  const host = createGitHost({ root: `${root.path}/host`, authorize: () => true });
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
  const url = `http://127.0.0.1:${server.addr.port}/r.git`;
  await source.run(["clone", "--filter=blob:none", url, "../a"]);
  const git = await Git.open(`${root.path}/a`, options);
  // The child that fetches must not take the working tree for its own project.
  await Deno.writeTextFile(`${git.directory}/package.json`, '{"dependencies":{}}');
  const read = () => Deno.readTextFile(`${git.directory}/f`);
  assertEquals(await read(), "4");
  assertEquals(await git.readTextFile("HEAD~3", "f"), "1");
  await git.reset("HEAD~", "hard");
  assertEquals(await read(), "3");
  await git.checkout("HEAD~");
  assertEquals(await read(), "2");

  await source.run(["clone", "--filter=blob:none", url, "../b"]);
  const other = await Git.open(`${root.path}/b`, options);
  await other.reset("HEAD~2", "hard");
  await other.checkout("side", { create: true });
  await other.commit("side", { allowEmpty: true });
  assertEquals((await other.merge("origin/main~")).conflicts, []);
  assertEquals(await Deno.readTextFile(`${other.directory}/f`), "3");

  const verbs: [(git: Git) => Promise<unknown>, expected: string][] = [
    [(git) => git.revert("HEAD~2..HEAD"), "2"],
    [async (git) => (await git.reset("HEAD~3", "hard"), git.cherryPick("HEAD..origin/main~")), "3"],
    [(git) => git.rebase("HEAD", { onto: "HEAD~2" }), "2"],
    [(git) => git.bisect("HEAD~3", "HEAD", () => true), "4"],
    [async (git) => assertStringIncludes(await git.run(["log", "-p"]), "-1\n"), "4"],
  ];
  for (const [i, [verb, expected]] of verbs.entries()) {
    await source.run(["clone", "--filter=blob:none", url, `../${i}`]);
    await verb(await Git.open(`${root.path}/${i}`, options));
    assertEquals(await Deno.readTextFile(`${root.path}/${i}/f`), expected);
  }
});

ifAllowed.test("a bundled program uses a partial clone and packs what it hosts", async () => {
  using root = temporaryDirectory();
  await makeSource(`${root.path}/source`);
  // A copy outside its folder sees the same `import.meta.url` as a bundle, and needs no bundler.
  await Deno.mkdir(`${root.path}/dist`);
  const original = import.meta.resolve("../_process.ts");
  const code = await Deno.readTextFile(new URL(original));
  await Deno.writeTextFile(
    `${root.path}/dist/app.ts`,
    code.replaceAll(/(?<= from ")\.[^"]+/g, (path) => new URL(path, original).href),
  );
  const packages = ["@std/bytes", "@std/cli/unicode-width", "@std/data-structures"];
  const imports = {
    ...Object.fromEntries(packages.map((name) => [name, import.meta.resolve(name)])),
    [original]: "./dist/app.ts",
  };
  await Deno.writeTextFile(`${root.path}/map.json`, JSON.stringify({ imports }));
  await Deno.writeTextFile(
    `${root.path}/main.ts`,
    `import { Git } from ${JSON.stringify(import.meta.resolve("../git.ts"))};
    const source = await Git.open("source");
    await source.run(["clone", "--filter=blob:none", "file://" + source.directory, "../copy"]);
    const git = await Git.open("copy");
    console.log(await git.readTextFile("HEAD~", "f"));
    console.log(await git.run(["show", "HEAD~2:f"]));
    const { createGitHost } = await import(${
      JSON.stringify(import.meta.resolve("../transport/host.ts"))
    });
    await source.run(["clone", "--bare", ".", "../host/r.git"]);
    await (await Git.open("host/r.git")).setConfig("gc.autoPackLimit", "1");
    await (await Git.open("host/r.git")).setConfig("receive.unpackLimit", "1");
    const packed = Promise.withResolvers();
    const host = createGitHost({ root: "host", authorize: () => true, onPacked: (_, error) => packed.resolve(error) });
    const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, host);
    for (const message of ["5", "6"]) {
      await source.commit(message, { allowEmpty: true });
      await source.push("http://127.0.0.1:" + server.addr.port + "/r.git");
    }
    console.log(await packed.promise ?? "packed");
    await server.shutdown();
    await git.run(["checkout", "HEAD~3"]).catch((error) => console.log(error.message));`,
  );
  const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-config", "--import-map=map.json", "main.ts"],
    cwd: root.path,
    env: ENV,
  }).output();
  const [first, second, packing, message = ""] = new TextDecoder().decode(stdout).split("\n");
  assertEquals([first, second, packing], ["3", "2", "packed"], new TextDecoder().decode(stderr));
  assertStringIncludes(message, "on demand from a bundled program");
});
