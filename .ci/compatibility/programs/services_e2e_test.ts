// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { acrossReleases } from "./releases.ts";

acrossReleases(
  "a placement rule can be set before the stores that it needs have joined",
  { "0.4.0": ["eu", "eu"], "0.5.0": "invalid_argument", now: ["eu", "eu"] },
  async (release) => {
    const { ShardedCluster } = await release.load("raft/sharded");
    await using cluster = await ShardedCluster.start({ stores: 1 });
    await using db = await cluster.connect();
    await cluster.add({ region: "eu" });

    const rule = { prefix: new TextEncoder().encode("eu/"), replicas: 2, regions: ["eu"] };
    const refusal = await db.admin.setRule(rule).catch((error) => error.code);
    if (refusal !== undefined) return refusal;
    await cluster.add({ region: "eu" });

    const deadline = Date.now() + 120_000;
    while (true) {
      const { stores, regions } = await db.admin.status();
      const region = regions.find(({ start }) => new TextDecoder().decode(start) === "eu/");
      const places = region?.voters.map((id) => stores.find((store) => store.id === id).region);
      if (places?.join() === "eu,eu" || Date.now() > deadline) return places;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  },
);

const EXPECTS_REFUSAL = `
  const socket = require("node:net").connect(process.argv[2], "127.0.0.1");
  socket.on("connect", () => process.exit(1));
  socket.on("error", (error) => console.log(error.code));`;

/** Makes a program whose test expects a refusal at the free port that its `.env` gives to Redis. */
function runAtFreePort(flagsOf) {
  return async (release) => {
    using project = temporaryFolder();
    const port = String(freePort());
    Deno.mkdirSync(join(project.path, ".git"));
    Deno.writeTextFileSync(join(project.path, ".env.ci"), `CACHE_URL=redis://localhost:${port}\n`);
    Deno.writeTextFileSync(join(project.path, "test.cjs"), EXPECTS_REFUSAL);

    const own = ["run", "redis", "--port", "0", ...flagsOf(release, port)];
    const { stdout, stderr } = await new Deno.Command(Deno.execPath(), {
      args: [
        ...["run", "-A", ...release.flags, release.fileOf("cli")],
        ...[...own, "--", "node", "test.cjs", port],
      ],
      cwd: project.path,
      stdin: "null",
    }).output();
    return {
      printed: new TextDecoder().decode(stdout).trim(),
      isExplained: new TextDecoder().decode(stderr).includes(`refusal, add --allow-port ${port}`),
    };
  };
}

acrossReleases(
  "`run` answers Node.js at a known port that is free",
  { "0.5.0": { printed: "", isExplained: false }, now: { printed: "", isExplained: true } },
  runAtFreePort(() => []),
);

acrossReleases(
  "`run --allow-port` leaves that port closed",
  {
    "0.4.0": { printed: "ECONNREFUSED", isExplained: false },
    now: { printed: "ECONNREFUSED", isExplained: false },
  },
  runAtFreePort(({ version }, port) => version === "now" ? ["--allow-port", port] : []),
);
