// @ts-nocheck: tests need no type annotations
// Slow: it restarts whole stores many times.
import "../../_internal/testing/whole_file_if_allowed.ts";
import * as fs from "node:fs";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { lifeContract } from "../../_internal/testing/life_contract.ts";
import { eventually } from "../../_internal/testing/until.ts";
import { observeRaftDisk } from "../../raft/tests/_test_life.ts";
import { otherPorts, startNode } from "./_test_nodes.ts";
import { PLATFORM_LIMITS } from "./limits.ts";

const APPS = ["web", "api", "jobs"];

async function open(life) {
  const started = await startNode({ folder: life.folder, ...life.isFixture && otherPorts() });
  return { ...started, api: started.node.api };
}

/** Deploys a release without replicas, so that nothing has to start. */
async function deploy({ api }, name, value) {
  using files = temporaryFolder();
  fs.writeFileSync(`${files.path}/main`, name);
  const source = { kind: "folder", path: files.path };
  await api.deploy([{ name, source, command: ["none"], replicas: 0, env: { value } }]);
}

/** The calls of `PlatformApi` that write, and need no replica. */
const OPERATIONS = {
  deploy(node, life) {
    const name = life.random.pick(APPS);
    const value = life.text(8);
    life.model.apps.set(name, [value, ...life.model.apps.get(name) ?? []]);
    return deploy(node, name, value);
  },
  async rollback({ api }, { model, random }) {
    const name = random.pick(APPS);
    const values = model.apps.get(name) ?? [];
    if (values.length < 2) return;

    values.unshift(values[1]);
    await api.rollback(name);
  },
  async remove({ api }, { model, random }) {
    const name = random.pick(APPS);
    if (model.apps.delete(name)) await api.remove(name);
  },
  drain({ api }, { model }) {
    model.isDraining = !model.isDraining;
    return api.drain("node-1", { undo: !model.isDraining });
  },
};

async function list({ api }) {
  const { apps, nodes } = await api.status();
  const listing = new Map([["node", nodes[0].state === "draining" ? "draining" : "open"]]);
  for (const { name } of apps) {
    const releases = await api.releases(name);
    listing.set(name, releases.map(({ settings }) => settings.env.value).join());
  }
  return listing;
}

lifeContract({
  name: "A node of the platform",
  fixtures: { folder: new URL("./testdata/lives/node/", import.meta.url), format: 2 },
  jumpMs: 1,
  restarts: 6,
  operationsPerRun: 4,
  begin: () => ({ apps: new Map(), isDraining: false }),
  open,
  observe: observeRaftDisk,
  operations: OPERATIONS,
  weights: { deploy: 4, rollback: 2 },
  list: (node) => eventually(() => list(node)),
  expected: ({ apps, isDraining }) =>
    new Map([
      ["node", isDraining ? "draining" : "open"],
      ...[...apps].map((
        [name, values],
      ) => [name, values.slice(0, PLATFORM_LIMITS.releases).join()]),
    ]),
  // Its state is in etcd, whose own life has compactions, growth and absent members.
  work: {},
  steady: {},
  notApplicable: { "failed removal": "with its fixed thresholds, so short a run removes nothing" },
});
