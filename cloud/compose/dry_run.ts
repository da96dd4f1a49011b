/** `--dry-run`: operations that read a host's containers, and only tell what would happen to them. */
import { dirname } from "node:path";
import { type ContainerSpec, volumeNameOf } from "../host/container_spec.ts";
import { DataStore } from "../host/data_store.ts";
import type {
  Caller,
  ContainerView,
  ProjectOperations,
  RemoveRequest,
  Selection,
  UpRequest,
} from "../host/project_operations.ts";
import { followersOf, mustRecreate } from "../host/projects.ts";
import { tryReadRecords } from "../host/records.ts";
import { findUserOfVolume } from "../host/data_users.ts";

type State = ContainerView["state"];

function refuse(): Promise<never> {
  return Promise.reject(new Error("--dry-run is not supported for this command"));
}

/** It has no way to reach the host, and keeps the changes that a command has pretended so far. */
class DryRun implements ProjectOperations {
  /** By their services. */
  readonly #views: Map<string, ContainerView>;
  readonly #data: DataStore;
  readonly #others: readonly ContainerSpec[];

  readonly reset = refuse;
  readonly undo = refuse;
  readonly logs = refuse;
  readonly surroundings = refuse;
  readonly peers = refuse;
  readonly engine = refuse;
  readonly fork = refuse;
  readonly console = refuse;

  /** @param others The host's containers that are not of the project. They may hold its volumes. */
  constructor(views: readonly ContainerView[], others: readonly ContainerSpec[], data: DataStore) {
    this.#views = new Map(views.map((view) => [view.spec.service!, view]));
    this.#others = others;
    this.#data = data;
  }

  list(): Promise<ContainerView[]> {
    return Promise.resolve([...this.#views.values()]);
  }

  up(request: UpRequest, { tell }: Caller): Promise<void> {
    const stopped = new Set<string>();
    for (const spec of request.specs) {
      const old = this.#views.get(spec.service!);
      if (old?.state !== "running") stopped.add(spec.name);
      if (old !== undefined && !mustRecreate(old.spec, spec, request)) continue;

      tell({ type: "change", name: spec.name, word: old ? "Recreated" : "Created" });
      for (const { name } of [spec, ...old ? followersOf(spec, request) : []]) stopped.add(name);
    }

    for (const { name } of request.starts ? request.specs : []) {
      tell({ type: "change", name, word: stopped.has(name) ? "Started" : "Running" });
    }
    return Promise.resolve();
  }

  start(request: Selection, caller: Caller): Promise<void> {
    const resting = this.#select(request).filter(({ state }) => state !== "running");
    return this.#pretend(resting, "Started", "running", caller);
  }

  restart(request: Selection, caller: Caller): Promise<void> {
    return this.#pretend(this.#select(request), "Started", "running", caller);
  }

  stop(request: Selection, caller: Caller): Promise<void> {
    return this.#pretend(this.#running(request), "Stopped", "exited", caller);
  }

  kill(request: Selection, caller: Caller): Promise<void> {
    return this.#pretend(this.#running(request), "Killed", "exited", caller);
  }

  pause(request: Selection & { isPaused: boolean }, caller: Caller): Promise<void> {
    const [before, word] = request.isPaused ? ["running", "Paused"] : ["paused", "Unpaused"];
    const chosen = this.#select(request).filter(({ spec, status }) =>
      spec.server && status === before
    );
    return this.#pretend(chosen, word, "running", caller);
  }

  async remove(request: RemoveRequest, caller: Caller): Promise<string[]> {
    const { project, services, stopped, storages, volumesOf, volumes = [] } = request;
    await this.stop({ project, services: [...services, ...stopped] }, caller);
    await this.#pretend(this.#select(request), "Removed", "exited", caller);
    for (const service of services) this.#views.delete(service);

    const owner = { name: project, project };
    const left = [...this.#views.values()].map(({ spec }) => spec).concat(this.#others);
    const doomed = [...volumesOf.flatMap((service) => storages[service]?.storage ?? []), ...volumes]
      .filter(({ type, isExternal }) => type === "volume" && !isExternal)
      .filter((volume) => findUserOfVolume(this.#data, owner, volume, left) === undefined)
      .map((volume) => volumeNameOf(project, volume));
    for (const { name } of this.#data.listVolumes().filter(({ name }) => doomed.includes(name))) {
      caller.tell({ type: "change", subject: "Volume", name, word: "Removed" });
    }
    return [];
  }

  #select({ services }: Selection): ContainerView[] {
    return [...this.#views.values()].filter(({ spec }) => services.includes(spec.service!));
  }

  #running(request: Selection): ContainerView[] {
    return this.#select(request).filter(({ state }) => state === "running");
  }

  #pretend(
    views: readonly ContainerView[],
    word: string,
    state: State,
    { tell }: Caller,
  ): Promise<void> {
    for (const view of views) {
      this.#views.set(view.spec.service!, { ...view, state });
      tell({ type: "change", name: view.spec.name, word });
    }
    return Promise.resolve();
  }
}

/** Returns the operations of a dry run on a project, which is kept in a folder. */
export async function beginDryRun(
  { name, folder }: { name: string; folder: string },
  host: Pick<ProjectOperations, "list">,
  caller: Caller,
): Promise<ProjectOperations> {
  const views = await host.list({}, caller);
  // Only the records have the containers of `docker run`.
  const others = [...views, ...tryReadRecords(folder) ?? []]
    .map(({ spec }) => spec).filter(({ project }) => project !== name);
  const ofProject = views.filter(({ spec }) => spec.project === name);
  return new DryRun(ofProject, others, new DataStore(dirname(folder)));
}
