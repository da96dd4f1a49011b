/** Copies between the host and a container, by the rules of `docker cp`. */
import { Buffer } from "node:buffer";
import { basename, dirname, resolve } from "node:path";
import { throwIfDenial } from "../../_internal/permissions.ts";
import type { HttpClientResponse } from "../../web/http_client/mod.ts";
import type { ApiClient } from "./_api_client.ts";
import { ContainerError } from "./container_error.ts";
import { type Entry, pack, readEntries } from "./images/archive.ts";

/** The files of this machine, as archives. */
export interface LocalFiles {
  /** Returns the entries of a file or a folder, whose own name in them is `.`. */
  read(path: string): Iterable<Entry> | AsyncIterable<Entry>;
  write(folder: string, entries: AsyncIterable<Entry>): Promise<void>;
}

type Kind = "folder" | "file" | undefined;

function kindOf({ headers }: HttpClientResponse): Kind {
  const { mode } = JSON.parse(
    Buffer.from(headers.get("x-docker-container-path-stat")!, "base64").toString(),
  );
  return mode >= 2 ** 31 ? "folder" : "file";
}

async function kindInside(client: ApiClient, id: string, path: string): Promise<Kind> {
  try {
    using response = await client.request("HEAD", `/containers/${id}/archive`, { query: { path } });
    return kindOf(response);
  } catch (error) {
    if (error instanceof ContainerError && error.code === "not_found") return undefined;
    throw error;
  }
}

/** Returns the folder to unpack into, and the source's name there; `.` for a folder's contents. */
function place(
  from: string,
  fromKind: Kind,
  to: string,
  toKind: Kind,
): [folder: string, name: string] {
  if (fromKind === undefined) {
    throw new ContainerError("not_found", `Cannot copy ${from}: it does not exist`);
  }
  if (toKind === "folder") return [to, basename(from) || "."];
  if (fromKind === "folder" ? toKind === "file" : to.endsWith("/")) {
    throw new ContainerError("invalid", `Cannot copy ${from}: ${to} is not a folder`);
  }
  return [dirname(to), basename(to)];
}

async function* renamed(
  entries: AsyncIterable<Entry> | Iterable<Entry>,
  name: string,
  owner?: { uid: 0; gid: 0 },
): AsyncGenerator<Entry> {
  const rename = (path: string): string => path.replace(/^[^/]*/, () => name);
  for await (const [header, contents] of entries) {
    yield [{
      ...header,
      ...owner,
      path: rename(header.path),
      ...header.kind === "hardlink" && { target: rename(header.target!) },
    }, contents];
  }
}

export async function copyIn(
  client: ApiClient,
  id: string,
  from: string,
  to: string,
  files: LocalFiles,
): Promise<void> {
  const source = resolve(from), info = await Deno.lstat(source).catch(throwIfDenial);
  const toKind = await kindInside(client, id, `${to}/`);
  const [path, name] = place(from, info && (info.isDirectory ? "folder" : "file"), to, toKind);
  const body = ReadableStream.from(
    pack(renamed(files.read(source), name, { uid: 0, gid: 0 })),
  );
  await client.call("PUT", `/containers/${id}/archive`, {
    query: { path, noOverwriteDirNonDir: true },
    body,
  });
}

export async function copyOut(
  client: ApiClient,
  id: string,
  from: string,
  to: string,
  files: LocalFiles,
): Promise<void> {
  const info = await Deno.stat(to).catch(throwIfDenial);
  // Unpacking replaces what is there, which must not be a device or a link such as /dev/stdout.
  if (info?.isFile) to = await Deno.realPath(to);
  else if (info && !info.isDirectory) {
    throw new ContainerError("invalid", `Cannot copy ${from}: ${to} is not a file or a folder`);
  }

  // The answer to HEAD has no body in which the engine could say why it refuses.
  using response = await client.request("GET", `/containers/${id}/archive`, {
    query: { path: from },
  });
  const [folder, name] = place(
    from,
    kindOf(response),
    to,
    info && (info.isDirectory ? "folder" : "file"),
  );
  await files.write(folder, renamed(readEntries(response.body), name));
}
