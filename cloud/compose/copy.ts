/** `cp`: copies between this machine and the files that a service's programs see. */
import { cpSync, existsSync } from "node:fs";
import { basename, dirname, join, posix } from "node:path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { guestOf, IMAGE_FOLDERS } from "../host/surroundings.ts";
import { isFolder } from "./files.ts";
import { surroundingsOf } from "./programs.ts";
import type { Invocation } from "./session.ts";

/** A drive of Windows is not a service. */
const IN_SERVICE = /^(?![a-z]:\\)(?<service>\w[\w.-]*):(?<path>.+)$/is;

function copyTree(source: string, target: string, isContents: boolean): void {
  const to = isFolder(target) && !isContents ? join(target, basename(source)) : target;
  cpSync(source, to, { recursive: true, dereference: true });
}

/** As in Docker, a source that ends in `/.` stands for the contents of a folder. */
export async function copy(invocation: Invocation, source: string, target: string): Promise<void> {
  const [from, to] = [source, target].map((word) => IN_SERVICE.exec(word)?.groups);
  if (!from === !to) throw new UsageError("Exactly one of the two paths must be SERVICE:PATH.");
  const { service = "", path = "" } = (from ?? to)!;
  const surroundings = await surroundingsOf(invocation, service);
  const guest = guestOf(() => surroundings);
  const inside = posix.resolve("/", path);
  const file = guest.pathOf(inside)!;
  const isContents = /(?:^|[\\/])\.$/.test(source);

  if (from) {
    if (existsSync(file)) return copyTree(file, target, isContents);
    throw new Error(`Cannot copy ${source}: it is in no mount, and nothing has written it`);
  }

  if (!existsSync(source)) throw new Error(`Cannot copy ${source}: there is no such file`);
  if (guest.isReadOnly?.(inside)) throw new Error(`Cannot write ${target}: its mount is read-only`);
  // Other folders of the image, such as that of the data, do not exist here.
  if (!isFolder(path.endsWith("/") || IMAGE_FOLDERS.test(inside) ? file : dirname(file))) {
    throw new Error(`Cannot write ${target}: copy to /tmp or to a mounted folder`);
  }
  copyTree(source, file, isContents);
}
