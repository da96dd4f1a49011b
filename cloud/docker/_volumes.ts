import { statSync } from "node:fs";
import { formatPreciseTime } from "../../_internal/time.ts";
import {
  ANONYMOUS,
  type ApiVolumes,
  checkLabels,
  checkVolumeName,
  ContainerError,
  type Events,
  randomId,
  type Volume,
} from "../container/api/internal.ts";
import { type ContainerSpec, volumeNameOf } from "../host/container_spec.ts";
import type { DataStore, StoredVolume } from "../host/data_store.ts";
import { readPlaceInfo } from "../stack/place_info.ts";
import { folderSize } from "../stack/folder_size.ts";
import { findUserOf } from "../host/data_users.ts";
import { removeVolume } from "../host/remove_data.ts";

/** Returns Docker's name of the volume that has the data of a container's server, if one has. */
export function dataVolumeOf({ server, project }: ContainerSpec): string | undefined {
  return server?.storage.type === "volume" ? volumeNameOf(project, server.storage) : undefined;
}

function describe({ name, folder, project }: StoredVolume): Volume {
  const ofProject: Record<string, string> = project === undefined
    ? {}
    : { "com.docker.compose.project": project };
  return {
    Name: name,
    Driver: "local",
    Mountpoint: "",
    CreatedAt: formatPreciseTime(statSync(folder).birthtimeMs),
    Labels: { ...readPlaceInfo(folder)?.labels ?? ofProject },
    Scope: "local",
    Options: null,
  };
}

/** The volumes of a host's store, which other hosts and commands change too. */
export class Volumes implements ApiVolumes {
  readonly #data: DataStore;
  readonly #events: Events;

  constructor(data: DataStore, events: Events) {
    this.#data = data;
    this.#events = events;
  }

  list(): Volume[] {
    return this.#data.listVolumes().map(describe);
  }

  get(name: string): Volume {
    const volume = this.#find(name);
    if (volume === undefined) throw new ContainerError("not_found", `get ${name}: no such volume`);
    return describe(volume);
  }

  create(given: string | undefined, labels: Record<string, string> = {}): Volume {
    const Name = checkVolumeName(given || randomId());
    if (this.#find(Name) === undefined) {
      checkLabels(labels);
      this.#data.createVolume(Name, given ? labels : { ...labels, [ANONYMOUS]: "" });
      this.#events.emit("volume", "create", Name, { driver: "local" });
    }
    return this.get(Name);
  }

  findOtherUser({ Name }: Volume): string | undefined {
    const stored = this.#find(Name);
    return stored && findUserOf(this.#data, stored.folder);
  }

  hasUnknownLabels({ Name }: Volume): boolean {
    const stored = this.#find(Name);
    return stored !== undefined && readPlaceInfo(stored.folder)?.labels === undefined;
  }

  /** @throws {ContainerError} If a container of any project of the store uses it. */
  remove(volume: Volume): void {
    const { Name } = volume;
    const user = this.findOtherUser(volume);
    if (user !== undefined) {
      throw new ContainerError("conflict", `remove ${Name}: volume is in use by ${user}`);
    }

    const stored = this.#find(Name);
    if (stored !== undefined) {
      removeVolume(this.#data, stored, this.#data.requestedRemoval("docker volume rm"));
    }
    this.#events.emit("volume", "destroy", Name, { driver: "local" });
  }

  sizeOf({ Name }: Volume): number {
    const stored = this.#find(Name);
    return stored === undefined ? 0 : folderSize(stored.folder);
  }

  #find(name: string): StoredVolume | undefined {
    return this.#data.listVolumes().find((volume) => volume.name === name);
  }
}
