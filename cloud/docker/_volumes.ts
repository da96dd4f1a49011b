import { existsSync } from "node:fs";
import {
  ANONYMOUS,
  type ApiVolumes,
  checkLabels,
  checkVolumeName,
  ContainerError,
  type Events,
  nowText,
  randomId,
  type Volume,
} from "../container/api/internal.ts";
import { type ContainerSpec, volumeNameOf } from "../host/container_spec.ts";
import type { DataStore } from "../host/data_store.ts";
import { sizeOfTree } from "./_local_files.ts";

interface Kept {
  readonly volume: Volume;
  /** The latest container whose server has had its data there. */
  user?: ContainerSpec;
}

/** Returns Docker's name of the volume that has the data of a container's server, if one has. */
export function dataVolumeOf({ server, project }: ContainerSpec): string | undefined {
  return server?.storage.type === "volume" ? volumeNameOf(project, server.storage) : undefined;
}

/** Volumes. They hold the data of servers, which the host keeps, and no other files. */
export class Volumes implements ApiVolumes {
  readonly #data: DataStore;
  readonly #events: Events;
  readonly #kept = new Map<string, Kept>();

  constructor(data: DataStore, events: Events) {
    this.#data = data;
    this.#events = events;
  }

  list(): Volume[] {
    // `compose down --volumes` deletes the data without asking here.
    for (const [name, { user }] of this.#kept) {
      if (user?.project !== undefined && !existsSync(this.#folderOf(user))) this.#kept.delete(name);
    }
    return [...this.#kept.values()].map(({ volume }) => volume);
  }

  get(name: string): Volume {
    const volume = this.list().find(({ Name }) => Name === name);
    if (volume === undefined) throw new ContainerError("not_found", `get ${name}: no such volume`);
    return volume;
  }

  create(given: string | undefined, labels: Record<string, string> = {}): Volume {
    const Name = checkVolumeName(given || randomId());
    const known = this.#kept.get(Name);
    if (known !== undefined) return known.volume;

    checkLabels(labels);
    const volume: Volume = {
      Name,
      Driver: "local",
      Mountpoint: "",
      CreatedAt: nowText(),
      Labels: given ? labels : { ...labels, [ANONYMOUS]: "" },
      Scope: "local",
      Options: null,
    };
    this.#kept.set(Name, { volume });
    this.#events.emit("volume", "create", Name, { driver: "local" });
    return volume;
  }

  /** Notes that a container's server has started, and so has made its data. */
  noteUse(spec: ContainerSpec): void {
    const name = dataVolumeOf(spec);
    if (name === undefined) return;
    this.create(name, spec.project ? { "com.docker.compose.project": spec.project } : {});
    this.#kept.get(name)!.user = spec;
  }

  remove({ Name }: Volume): void {
    const user = this.#kept.get(Name)?.user;
    if (user !== undefined) this.#data.removeVolumeOf(user, user.server!);
    this.#data.removeVolume(Name);
    this.#kept.delete(Name);
    this.#events.emit("volume", "destroy", Name, { driver: "local" });
  }

  sizeOf({ Name }: Volume): number {
    const user = this.#kept.get(Name)?.user;
    return user === undefined ? 0 : sizeOfTree(this.#folderOf(user));
  }

  #folderOf(user: ContainerSpec): string {
    return this.#data.folderOf(user, user.server!);
  }
}
