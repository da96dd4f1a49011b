/** The mounts of a service. */
import { isAbsolute, join, posix, relative, sep } from "node:path";
import type { Field } from "../compose_file/field.ts";
import { type Files, isInside } from "../compose_file/files.ts";
import { type Project, servicesOf, withBases } from "../compose_file/project.ts";
import { declared, hostPath, type Mount, readLabels, readMount } from "../compose_file/values.ts";
import type { Mounted } from "../image_settings/container_input.ts";
import {
  type Mount as HostMount,
  type Storage,
  type VolumeMount,
  volumesAmong,
} from "../image_settings/mounts.ts";

/** The longest chain of `volumes_from`. */
const MAX_DEPTH = 16;

/**
 * Returns a path from the project's folder, so that it holds when the project moves. One outside the folder
 * stays absolute, unless the file has `written` it as a relative one.
 */
export function projectPath({ folder }: Files, path: string, written = path): string {
  const isRelative = isInside(folder, path) || !isAbsolute(written) && !written.startsWith("~");
  return isRelative ? relative(folder, path).replaceAll(sep, "/") || "." : path;
}

/** Returns the name of an entry of the file's `volumes`, and who owns it. */
export function readVolume(volume: Field): Pick<Storage, "name" | "isGlobal" | "isExternal"> {
  const external = volume.get("external");
  const isExternal = external.isMapping || external.isSet && external.boolean();
  const name = [volume.get("name"), external.get("name")].find(({ isSet }) => isSet)?.text();
  if (isExternal) return { name: name ?? volume.key, isGlobal: true, isExternal };
  return name === undefined ? { name: volume.key } : { name, isGlobal: true };
}

function bindOf(project: Files, written: string, path: string, subpath = ""): Storage {
  return { type: "bind", name: projectPath(project, path, written), subpath, path };
}

/** Returns a mount as far as its own text describes it. */
export function mountOf(mount: Mount, field: Field, service: string, project: Files): Mounted {
  const { type, source } = mount;
  const target = posix.resolve("/", mount.target);
  const isReadOnly = mount.mode.split(",").includes("ro");

  if (!source) {
    const unnamed = type === "tmpfs" ? "tmpfs" : "anonymous";
    return { field, target, storage: { type: unnamed, name: service, subpath: "" } };
  }
  if (type === "bind") {
    const path = hostPath(field, source);
    return { field, target, path, isReadOnly, storage: bindOf(project, source, path) };
  }
  if (type !== "volume") return { field, target };
  return { field, target, isReadOnly, storage: { type, name: source, subpath: "" } };
}

/** Reads an item of `volumes`, with what the file declares of a named volume. */
function readItem(field: Field, service: Field, file: Field): Mounted {
  const mount = mountOf(readMount(field), field, service.key, file.files);
  if (mount.storage?.type !== "volume") return mount;

  const { target } = mount;
  const volume = declared(file.get("volumes"), mount.storage.name, field);
  const subpath = field.get("volume").textAt("subpath") ?? "";
  const options = volume.get("driver_opts");
  const device = options.textAt("device");
  if (options.textAt("type") === "tmpfs") {
    return { field, target, storage: { type: "tmpfs", name: service.key, subpath } };
  }
  // Such a volume is a name for a folder, whose files outlive it.
  if (device !== undefined && /\br?bind\b/.test(options.textAt("o") ?? "")) {
    const path = hostPath(volume, device);
    const storage = bindOf(file.files, device, path, subpath);
    return { field, target, path: join(path, subpath), storage };
  }

  const labels = readLabels(volume);
  const labelled = Object.keys(labels).length > 0 && { labels };
  return { ...mount, storage: { type: "volume", ...readVolume(volume), subpath, ...labelled } };
}

function readVolumes(service: Field, file: Field, depth = 0): Mounted[] {
  const services = file.get("services");
  const inherited = service.get("volumes_from").items().flatMap((field) => {
    const [name = ""] = field.text().split(":");
    if (name === "container") field.fail("the volumes of a container are not here", "unsupported");
    if (depth > MAX_DEPTH) field.fail("the services take each other's volumes in a circle");
    return readVolumes(withBases(declared(services, name, field), services), file, depth + 1);
  });
  const own = service.get("volumes").items().map((field) => readItem(field, service, file));
  const inMemory = service.get("tmpfs").oneOrMore().map((field): Mounted => ({
    field,
    target: posix.resolve("/", field.text().split(":")[0]!),
    storage: { type: "tmpfs", name: service.key, subpath: "" },
  }));
  return [...inherited, ...own, ...inMemory];
}

/** Returns the named volumes of a service of the project. */
export function volumesOf(project: Project, name: string): VolumeMount[] {
  const { file, services } = servicesOf(project);
  return volumesAmong(readVolumes(services.find(({ key }) => key === name)!, file));
}

/** Returns the files and folders of this machine that a service's own `volumes` name. */
export function bindsOf(service: Field): HostMount[] {
  const mounts = service.get("volumes").items()
    .map((item) => mountOf(readMount(item), item, service.key, service.files));
  // Of two mounts at one place, the later counts.
  return [...new Map(mounts.map((mount) => [mount.target, mount])).values()]
    .flatMap(({ target, path, isReadOnly = false }) => path ? { target, path, isReadOnly } : []);
}

/** Returns a service's `configs` or `secrets`, which are in `folder` unless they say where. */
function readFiles(list: Field, file: Field, folder: string): Mounted[] {
  return list.items().map((field) => {
    const source = (field.isMapping ? field.get("source") : field).text();
    const name = field.textAt("target") ?? source;
    const target = posix.resolve(folder, name);
    const origin = declared(file.get(list.key), source, field);
    const path = origin.get("file").optional((one) => hostPath(one, one.text()));
    if (path !== undefined) return { field, target, path, isReadOnly: true };

    const content = (): string => {
      const variable = origin.get("environment");
      if (!variable.isSet) return origin.get("content").text();
      return variable.scope.get(variable.text()) ?? variable.fail(`${variable.text()} is not set`);
    };
    return { field, target, content, isReadOnly: true };
  });
}

/** Returns a service's volumes, configs and secrets. */
export function readMounts(service: Field, file: Field): Mounted[] {
  return [
    ...readVolumes(service, file),
    ...readFiles(service.get("configs"), file, "/"),
    ...readFiles(service.get("secrets"), file, "/run/secrets"),
  ];
}
