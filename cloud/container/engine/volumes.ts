/** Volumes: `volumes/NAME/_data` with `volume.json` (format 1) beside it, and the mounts of containers. */
import { posix } from "node:path";
import { RealFileSystem } from "../../../_internal/disk/file_system.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { discard } from "../_discard.ts";
import { checkHeapRoom } from "../_heap_room.ts";
import { randomId } from "../_ids.ts";
import { type OnLoss, readNeeded } from "../_losses.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import { treeSize } from "../images/pack.ts";

import { exists } from "../linux/sys.ts";
import { checkLabels, type Config, type HostConfig, invalid, type MountRequest } from "./config.ts";
import { type Events, nowText } from "./events.ts";
import { ANONYMOUS, checkVolumeName, readMounts, type Volume } from "./mounts.ts";
import type { MountPoint } from "./record.ts";

type About = Pick<Volume, "CreatedAt" | "Labels"> & Partial<Pick<Volume, "Options">>;
type Driver = NonNullable<MountRequest["VolumeOptions"]>["DriverConfig"];

const disk = new RealFileSystem();

/** Of the options of Docker's local driver, it takes those that bind a folder. */
function optionsOf({ Name, Options = {} }: Driver = {}): Volume["Options"] {
  if (Name && Name !== "local") throw unsupported(`plugins (the volume driver "${Name}")`);
  if (Object.keys(Options).length === 0) return null;
  const { type, o = "", device = "", ...others } = Options;
  if (!/^(?:r[ow],)?r?bind(?:,r[ow])?$/.test(o) || Object.keys(others).length > 0) {
    throw unsupported("options of a volume other than type=none, o=bind and device=FOLDER");
  }
  if (type && posix.isAbsolute(device)) return Options;
  throw invalid("A volume with o=bind needs type=none, and an absolute path as its device");
}

function write(path: string, Labels: Volume["Labels"], Options: Volume["Options"] = null): About {
  const about = { format: 1, CreatedAt: nowText(), Labels, Options };
  Deno.mkdirSync(`${path}/_data`, { recursive: true });
  replaceContents(`${path}/volume.json`, JSON.stringify(about));
  return about;
}

export class Volumes {
  readonly #folder: string;
  readonly #events: Events;
  readonly #volumes = new Map<string, Volume>();

  constructor(folder: string, events: Events, onLoss: OnLoss) {
    this.#folder = folder;
    this.#events = events;
    Deno.mkdirSync(folder, { recursive: true });
    disk.syncDirectory(folder);
    for (const { name } of [...Deno.readDirSync(folder)]) {
      // A volume gets its name when it is complete, and loses it before anything is deleted.
      if (name.startsWith(".")) discard(`${folder}/${name}`);
      else if (name !== "lost+found") this.#load(name, onLoss);
    }
  }

  #load(name: string, onLoss: OnLoss): void {
    const path = `${this.#folder}/${name}`;
    const about = readNeeded<About>(
      `${path}/volume.json`,
      onLoss,
      "keep the volume's data without its labels",
    );
    const hasData = exists(`${path}/_data`);
    if (!hasData) onLoss(`${path}/_data is missing`, "make the volume empty");
    this.#add(name, about && hasData ? about : write(path, about?.Labels ?? {}, about?.Options));
  }

  #add(Name: string, { CreatedAt, Labels, Options = null }: About): void {
    this.#volumes.set(Name, {
      Name,
      Driver: "local",
      Mountpoint: `${this.#folder}/${Name}/_data`,
      CreatedAt,
      Labels,
      Scope: "local",
      Options,
    });
  }

  list(): Volume[] {
    return [...this.#volumes.values()];
  }

  get(name: string): Volume {
    const volume = this.#volumes.get(name);
    if (volume === undefined) throw new ContainerError("not_found", `get ${name}: no such volume`);
    return volume;
  }

  /** Returns the volume of this name, made if need be; without a name, an anonymous one. */
  create(given: string | undefined, labels: Record<string, string> = {}, driver?: Driver): Volume {
    const options = optionsOf(driver);
    const name = checkVolumeName(given || randomId());
    if (!this.#volumes.has(name)) {
      checkLabels(labels);
      checkHeapRoom(labels);
      const part = `${this.#folder}/.new-${randomId()}`;
      try {
        const about = write(part, given ? labels : { ...labels, [ANONYMOUS]: "" }, options);
        Deno.renameSync(part, `${this.#folder}/${name}`);
        disk.syncDirectory(this.#folder);
        this.#add(name, about);
      } finally {
        discard(part);
      }
      this.#events.emit("volume", "create", name, { driver: "local" });
    }
    return this.get(name);
  }

  remove({ Name }: Volume): void {
    discard(`${this.#folder}/${Name}`, { isDurable: true });
    this.#volumes.delete(Name);
    this.#events.emit("volume", "destroy", Name, { driver: "local" });
  }

  sizeOf({ Mountpoint }: Volume): number {
    return treeSize(Mountpoint);
  }

  #mountOf(request: MountRequest): MountPoint {
    const {
      Type = "volume",
      Source = "",
      Target = "",
      ReadOnly,
      BindOptions = {},
      VolumeOptions = {},
      TmpfsOptions = {},
    } = request;
    const common = {
      Destination: posix.resolve(Target),
      RW: !ReadOnly,
      Source,
      Mode: VolumeOptions.NoCopy ? "nocopy" : "",
      Propagation: "",
    };
    if (Type === "volume") {
      const { Labels, DriverConfig } = VolumeOptions;
      const { Name, Mountpoint, Options } = this.create(Source, Labels, DriverConfig);
      const RW = common.RW && !/\bro\b/.test(Options?.o ?? "");
      return { ...common, Type, Name, RW, Source: Options?.device ?? Mountpoint, Driver: "local" };
    }
    const { SizeBytes, Mode } = TmpfsOptions;
    if (Type === "tmpfs") {
      return {
        ...common,
        Type,
        Mode: [SizeBytes && `size=${SizeBytes}`, Mode && `mode=${Mode.toString(8)}`].filter(Boolean)
          .join(),
      };
    }
    if (BindOptions.CreateMountpoint && !exists(Source)) {
      Deno.mkdirSync(Source, { recursive: true });
    }
    return { ...common, Type: "bind", Propagation: BindOptions.Propagation || "rprivate" };
  }

  /** Reads all the ways to ask for a mount, and makes the volumes. */
  mountsOf(config: Config, host: HostConfig, inherited: readonly MountPoint[]): MountPoint[] {
    const { requests, tmpfs, targets } = readMounts(host);
    const kept = inherited.filter(({ Destination }) => !targets.includes(Destination));
    const anonymous = Object.keys(config.Volumes ?? {}).map((path) => posix.resolve("/", path))
      .filter((path) =>
        !targets.includes(path) && !kept.some(({ Destination }) => Destination === path)
      );
    return [
      ...kept,
      ...[...requests, ...anonymous.map((Target) => ({ Target }))].map((request) =>
        this.#mountOf(request)
      ),
      ...tmpfs.map(([Target, Mode]) => ({ ...this.#mountOf({ Type: "tmpfs", Target }), Mode })),
    ];
  }
}
