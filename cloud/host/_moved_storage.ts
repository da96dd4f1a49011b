/** Compares the mounts that hold a server's data before and after a change of its file. */
import { existsSync } from "node:fs";
import { realPathOf } from "../stack/checkout.ts";
import { type ContainerSpec, type Storage, volumeNameOf } from "./container_spec.ts";

/** Whether two mounts of a project's service are the same volume or folder. */
export function isSameMount(project: string | undefined, a: Storage, b: Storage): boolean {
  if (a.type !== b.type) return false;
  if (a.type === "volume") return volumeNameOf(project, a) === volumeNameOf(project, b);
  return (a.path ?? a.name) === (b.path ?? b.name);
}

/**
 * Whether a server has its data in another place under a new spec. The service's own keys do not tell, since the
 * top-level `volumes`, `volumes_from` and configuration files decide that too.
 */
export function movesData(old: ContainerSpec, spec: ContainerSpec): boolean {
  const [before, now] = [old.server?.storage, spec.server?.storage];
  if (before === undefined || now === undefined) return false;
  return !isSameMount(spec.project, before, now) || before.subpath !== now.subpath;
}

/** Whether the data of one mount stays behind when the file names another. A renamed folder takes it along. */
function isLeftBehind(project: string | undefined, before: Storage, now: Storage): boolean {
  if (before.type !== "bind") return !isSameMount(project, before, now);
  // Each checkout of a project has its own folder of one name.
  if (now.type === "bind" && before.name === now.name) return false;
  if (!existsSync(before.path!)) return false;
  return now.type !== "bind" || realPathOf(before.path!) !== realPathOf(now.path!);
}

/** Returns a note for a service whose new container does not see the data of its old one. */
export function describeHidden(
  { project, service }: ContainerSpec,
  before: Storage,
  now: Storage,
): string | undefined {
  if (before.type === "tmpfs" && (now.type === "volume" || now.type === "bind")) {
    return `${service} now mounts ${now.name} in place of a tmpfs, whose data ends with the container`;
  }
  if (before.type === "anonymous" && now.type !== "anonymous") {
    const mount = now.type === "tmpfs" ? "a tmpfs" : now.name;
    return `${service} now mounts ${mount}, so it starts without its earlier data. That is kept ` +
      "until down, and comes back without the mount";
  }
  if (before.type !== "volume" && before.type !== "bind") return undefined;

  if (now.type === "volume" || now.type === "bind") {
    if (!isLeftBehind(project, before, now)) return undefined;
    // With `external` or `name`, one key of the file stands for another volume.
    const nameOf = (storage: Storage): string =>
      before.name === now.name && storage.type === "volume"
        ? volumeNameOf(project, storage)
        : storage.name;
    return `${service} now mounts ${nameOf(now)} in place of ${nameOf(before)}, so it starts ` +
      "without its earlier data. That is kept, and comes back with the earlier mount";
  }
  if (now.type !== "anonymous" && now.type !== "tmpfs") return undefined;
  return `${service} no longer mounts ${before.name}, so it starts without that data. The data ` +
    "is kept, and comes back with the mount";
}
