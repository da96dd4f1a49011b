/** `cp`: copies between this machine and the files that a service's programs see. */
import { cpSync, existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, posix, sep } from "node:path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { isFolder } from "../compose_file/files.ts";
import { refuseCopyIn, refuseCopyOut, renewSnapshot } from "../host/data_copies.ts";
import { guestOf, IMAGE_FOLDERS } from "../host/surroundings.ts";
import { surroundingsOf } from "./programs.ts";
import type { Invocation } from "./session.ts";

/** A drive of Windows is not a service. */
const IN_SERVICE = /^(?![a-z]:\\)(?<service>\w[\w.-]*):(?<path>.+)$/is;

/** Returns the paths of the files in a copy, from its top. */
function filesIn(source: string): string[] {
  const names = isFolder(source) ? readdirSync(source, { recursive: true }) as string[] : [""];
  return names.filter((name) => !isFolder(join(source, name)))
    .map((name) => name.replaceAll(sep, "/"));
}

function copyTree(source: string, target: string): void {
  cpSync(source, target, { recursive: true, dereference: true });
}

/** As in Docker, a source that ends in `/.` stands for the contents of a folder. */
export async function copy(invocation: Invocation, source: string, target: string): Promise<void> {
  const [from, to] = [source, target].map((word) => IN_SERVICE.exec(word)?.groups);
  if (!from === !to) throw new UsageError("Exactly one of the two paths must be SERVICE:PATH.");
  const { service = "", path = "" } = (from ?? to)!;
  const surroundings = await surroundingsOf(invocation, service, { isForFiles: true });
  const guest = guestOf(() => surroundings);
  const inside = posix.resolve("/", path);
  const file = guest.pathOf(inside)!;
  const isContents = /(?:^|[\\/])\.$/.test(source);

  if (from) {
    const refusal = refuseCopyOut(surroundings.data, inside, existsSync(file));
    if (refusal !== undefined) throw new Error(refusal);
    if (!existsSync(file)) {
      throw new Error(`Cannot copy ${source}: no mount has it, and no program has written it`);
    }
    const isInto = isFolder(target) && !isContents;
    return copyTree(file, isInto ? join(target, posix.basename(inside)) : target);
  }

  if (!existsSync(source)) throw new Error(`Cannot copy ${source}: there is no such file`);
  const isIntoFolder = isFolder(file) || inside === surroundings.data?.dataPath ||
    IMAGE_FOLDERS.test(inside);
  const top = isIntoFolder && !isContents ? posix.join(inside, basename(source)) : inside;
  const written = filesIn(source).map((name) => posix.join(top, name));
  for (const path of written) {
    const refusal = refuseCopyIn(surroundings.data, path);
    if (refusal !== undefined) throw new Error(refusal);
  }
  if (guest.isReadOnly?.(top)) throw new Error(`Cannot write ${target}: its mount is read-only`);

  // Other folders of the image do not exist here.
  const isSnapshot = top === surroundings.data?.snapshotFile;
  if (!isSnapshot && !isFolder(path.endsWith("/") || isIntoFolder ? file : dirname(file))) {
    throw new Error(`Cannot write ${target}: copy to /tmp or to a mounted folder`);
  }
  copyTree(source, guest.pathOf(top)!);

  const snapshot = written.find((path) => path === surroundings.data?.snapshotFile);
  if (snapshot !== undefined) renewSnapshot(guest.pathOf(snapshot)!, surroundings.data!);
}
