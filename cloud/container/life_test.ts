// @ts-nocheck: tests need no type annotations
// Slow: it restarts whole stores many times.
// Needs Deno: system calls.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { lifeContract } from "../../_internal/testing/life_contract.ts";
import { until } from "../../_internal/testing/until.ts";
import { isDiscarding } from "./_discard.ts";
import { FakeKernel, HAS_FAKE_KERNEL, replace } from "./_test_kernel.ts";
import { Engine } from "./engine/engine.ts";

const IMAGE_NAME = /(?<name>image\d)/;

/** Opens the engine on a fake kernel. No container runs, so its state is all in its folder. */
async function open(life) {
  await using stack = new AsyncDisposableStack();
  const fake = stack.use(new FakeKernel());
  // It passes on the calls for paths in its folder.
  const { folder } = fake;
  fake.folder = life.folder;
  stack.defer(() => fake.folder = folder);
  stack.defer(() => until(() => !isDiscarding()));
  const engine = new Engine(life.folder, false, { forgetUnclaimed() {} });
  await engine.recover();

  const resources = stack.move();
  return Object.assign(engine, { [Symbol.asyncDispose]: () => resources.disposeAsync() });
}

/** Reports the engine's own renames, which also begin each removal, and the syncs of its blobs. */
function observe(disk) {
  const stack = new DisposableStack();
  const { renameSync, open } = Deno;
  replace(stack, Deno, "renameSync", (from, to) => {
    disk.before(to.includes("/.removed-") ? "remove" : "rename", from);
    renameSync(from, to);
    disk.before("write", to);
  });
  replace(stack, Deno, "open", async (path, options) => {
    const syncData = () => Promise.resolve(disk.sync(path));
    return Object.assign(await open(path, options), { syncData });
  });
  return stack;
}

/** Makes an operation that creates something with a label, or removes it if it exists. */
function toggle(kind, create, remove) {
  return (engine, life) => {
    const name = `${kind}${life.random.below(4)}`;
    life.note(`  ${life.model.has(name) ? "remove" : "create"} ${name}`);
    if (life.model.delete(name)) return remove(engine, name);

    const value = life.text(8);
    life.model.set(name, value);
    return create(engine, name, { value });
  };
}

const OPERATIONS = {
  volume: toggle(
    "volume",
    ({ volumes }, name, labels) => volumes.create(name, labels),
    ({ volumes }, name) => volumes.remove(volumes.get(name)),
  ),
  network: toggle(
    "network",
    ({ networks }, Name, Labels) => networks.create({ Name, Labels }),
    ({ networks }, name) => networks.remove(networks.get(name)),
  ),
  image: toggle(
    "image",
    async ({ images }, name, Labels) =>
      images.tag(await images.derive(undefined, { config: { Labels }, createdBy: name }), name),
    ({ images }, name) => images.remove(name),
  ),
  container: toggle(
    "container",
    (engine, name, Labels) => {
      const anonymous = { Type: "volume", Target: "/data", VolumeOptions: { NoCopy: true } };
      const HostConfig = { Rootfs: `${engine.folder}/images/empty`, Mounts: [anonymous] };
      return engine.create({ Cmd: ["none"], Labels, HostConfig }, name);
    },
    (engine, name) => engine.get(name).remove(false, true),
  ),
  rename(engine, { model, random }) {
    const [from, to] = random.shuffled([0, 1, 2, 3]).map((number) => `container${number}`);
    if (!model.has(from) || model.has(to)) return;

    model.set(to, model.get(from)).delete(from);
    engine.get(from).rename(to);
  },
};

function list(engine) {
  const named = [
    ...engine.volumes.list(),
    ...engine.networks.list(),
    ...engine.records().map(({ Name, Config: { Labels } }) => ({ Name, Labels })),
    ...engine.images.list().flatMap(({ names, config: { config: { Labels } } }) =>
      [...names].map((name) => ({ Name: IMAGE_NAME.exec(name).groups.name, Labels }))
    ),
  ];
  const labelled = named.filter(({ Labels }) => Labels?.value !== undefined);
  return new Map(labelled.map(({ Name, Labels }) => [Name, Labels.value]));
}

if (HAS_FAKE_KERNEL) {
  lifeContract({
    name: "The container engine",
    fixtures: { folder: new URL("./testdata/lives/engine/", import.meta.url), format: 1 },
    jumpMs: 1,
    restarts: 20,
    rounds: 12,
    operationsPerRun: 8,
    begin: () => new Map(),
    open,
    observe,
    operations: OPERATIONS,
    list,
    expected: (model) => model,
    work: { "collected blob": /^remove images\/blobs\// },
    steady: {
      async "things that come and go"(engine, life) {
        for (let round = 0; round < 4; round++) {
          for (const operation of Object.values(OPERATIONS)) await operation(engine, life);
        }
      },
    },
  });
}
