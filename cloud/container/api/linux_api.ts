/** The Engine API of the engine that runs images on Linux, with the routes that only it has. */
import { VERSION } from "../../../_internal/cli/command_line.ts";
import { sleep } from "../../../_internal/time.ts";
import type { App } from "../../../web/app.ts";
import { isSet, screenFields } from "../_fields.ts";
import { digestOf } from "../_ids.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import type { HostConfig } from "../engine/config.ts";
import type { CreateRequest, Engine } from "../engine/engine.ts";
import { filterBy, isTrue, parseTime } from "../engine/events.ts";
import type { ManagedContainer } from "../engine/managed_container.ts";
import { treeSize } from "../images/pack.ts";
import { parsePlatform } from "../images/reference.ts";
import { Cgroup, isCgroupV2 } from "../runtime/cgroup.ts";
import type { EngineFacts } from "./api_engine.ts";
import { containerRouter, sizesOf, TAR } from "./container_routes.ts";
import { summarize } from "./describe.ts";
import { type Api, engineApi } from "./engine_api.ts";
import { bodyOf, empty, json, messages, queryOf, streamed } from "./http.ts";
import { addImageRoutes, summarizeImage } from "./image_routes.ts";
import { processTable, type Sample, sample } from "./usage.ts";

const OLDEST_API = 41;
const SAMPLE_MS = 1_000;

/** The containers that end with each client's connection, by the name that it has given it. */
export type Owners = Map<string, Set<ManagedContainer>>;

function infoOf(engine: Engine): object {
  const can = (controller: string): boolean => Cgroup.locate("probe").offers(controller);
  return {
    ID: digestOf(engine.folder).slice(7, 39),
    Images: engine.images.list().length,
    CgroupDriver: "cgroupfs",
    CgroupVersion: isCgroupV2() ? "2" : "1",
    MemoryLimit: can("memory"),
    CpuCfsQuota: can("cpu"),
    PidsLimit: can("pids"),
    DockerRootDir: engine.folder,
    RegistryConfig: { Mirrors: engine.settings["registry-mirrors"] ?? [] },
    DefaultAddressPools: engine.settings["default-address-pools"]?.map(({ base, size }) => ({
      Base: base,
      Size: size,
    })),
    SecurityOptions: [
      "name=seccomp,profile=builtin",
      "name=cgroupns",
      ...engine.isRootless ? ["name=rootless"] : [],
    ],
    StartMethod: engine.launcher.method,
    SupervisorPid: Deno.pid,
    LauncherPid: Deno.ppid,
  };
}

function factsOf(engine: Engine): EngineFacts {
  const { images } = engine;
  return {
    version: VERSION,
    oldestApi: OLDEST_API,
    leftOut: [],
    info: () => infoOf(engine),
    placesOf: ({ folder, log, cgroup }: ManagedContainer) => ({
      folder,
      logPath: log.path,
      cgroup: cgroup.folderOf("memory") ?? "",
    }),
    imageBytesOf: ({ Image }) => Image ? images.sizeOf(images.get(Image)) : 0,
  };
}

function addDiskRoutes(app: App, engine: Engine, facts: EngineFacts): void {
  const { images } = engine;
  const buildCache = () =>
    images.pathsIn("caches").map((path) => ({
      ID: path.slice(-25),
      Type: "exec.cachemount",
      Size: treeSize(path),
      CreatedAt: Deno.statSync(path).mtime,
    }));
  app.get("/system/df", () =>
    json({
      LayersSize: images.storedBytes,
      Images: images.listFinal()
        .map((image) => ({
          ...summarizeImage(images, image),
          SharedSize: images.sharedBytesOf(image),
          Containers: engine.records().filter(({ Image }) => Image === image.id).length,
        })),
      Containers: [...engine.containers.values()]
        .map((one) => ({ ...summarize(one.record), ...sizesOf(facts, one) })),
      Volumes: engine.volumes.list().map((volume) => ({
        ...volume,
        UsageData: { Size: treeSize(volume.Mountpoint), RefCount: engine.usersOf(volume).length },
      })),
      BuildCache: buildCache(),
    }));
  app.post("/build/prune", (c) => {
    const all = buildCache();
    const matches = filterBy<typeof all[number]>(queryOf(c).filters, () => ({}), {
      until: ({ CreatedAt }, value) => Number(CreatedAt) < parseTime(value),
    });
    // The caches go all together, or not at all.
    const removed = all.every(matches) && images.drop("caches") ? all : [];
    const SpaceReclaimed = removed.reduce((sum, { Size }) => sum + Size, 0);
    return json({ CachesDeleted: removed.map(({ ID }) => ID), SpaceReclaimed });
  });
}

function addKernelRoutes(app: App, engine: Engine, owners: Owners): void {
  const { networks } = engine;
  const route = containerRouter(app, engine);

  app.post("/containers/create", async (c) => {
    const { name, owner, platform } = queryOf(c), request = await bodyOf<CreateRequest>(c);
    if (
      platform &&
      engine.images.get(request.Image).config.architecture !== parsePlatform(platform).architecture
    ) {
      throw new ContainerError("not_found", `No such image: ${request.Image} for ${platform}`);
    }
    const container = await engine.create(request, name, owner !== undefined);
    if (owner !== undefined && owners.get(owner)?.add(container) === undefined) {
      await container.remove(true, true);
      throw new ContainerError("conflict", "The container's owner is not connected");
    }
    return json({ Id: container.record.Id, Warnings: [] }, 201);
  });
  route("post", "/update", async (container, c) => {
    const changes = await bodyOf<HostConfig>(c);
    screenFields(
      "updating ",
      changes,
      "Memory MemorySwap MemoryReservation NanoCpus CpuShares CpuPeriod CpuQuota CpusetCpus CpusetMems PidsLimit RestartPolicy",
    );
    await container.update(
      Object.fromEntries(Object.entries(changes).filter(([, value]) => isSet(value))),
    );
    return json({ Warnings: [] });
  });
  route("get", "/stats", (container, c) => {
    const { stream = "1", "one-shot": isOneShot } = queryOf(c);
    return messages(c, async (send, signal) => {
      for (
        let before: Sample | undefined;
        !signal.aborted && !container.isRemoved;
        await sleep(SAMPLE_MS, { signal })
      ) {
        const isLast = !isTrue(stream) &&
          (before !== undefined || isTrue(isOneShot) || !container.isActive);
        const now = before = sample(container, before);
        if (isTrue(stream) || isLast) send(now);
        if (isLast) return;
      }
    });
  });
  route("get", "/top", (container, c) => {
    if (queryOf(c).ps_args) throw unsupported("arguments for ps");
    container.requireRunning();
    return json(processTable(container));
  });
  route(
    "get",
    "/listening",
    async ({ network }, c) => json(await network.isListening(Number(queryOf(c).port))),
  );
  // Our own: it lasts as long as the request.
  route("post", "/relay", (container, c) =>
    messages(c, async (send, signal) => {
      const secret = crypto.randomUUID();
      const listener = container.network.relay(Number(queryOf(c).port), secret);
      send({ port: listener.port, secret });
      await container.next("exit", signal);
      await listener.close();
    }));
  route("get", "/changes", ({ files }) => json(files.changes()));
  route("get", "/export", ({ files }) => streamed(files.export(), TAR));
  app.post("/groundwork/networks/:id/addresses", (c) => {
    networks.addHostAddress(networks.get(c.param("id")), queryOf(c).address ?? "");
    return empty();
  });
}

/** Returns the whole API of an engine. */
export function linuxApi(engine: Engine, owners: Owners): Api {
  const facts = factsOf(engine);
  const [app, handler] = engineApi(engine, facts);
  addDiskRoutes(app, engine, facts);
  addKernelRoutes(app, engine, owners);
  addImageRoutes(app, engine);
  return [app, handler];
}
