/** The data of mounted folders that releases have kept apart, each with its file `mounted`. */
import { assertEquals, assertNotEquals } from "@std/assert";
import { createHash } from "node:crypto";
import * as fs from "node:fs";
import { basename, dirname, join } from "node:path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import {
  checkFixtures,
  newFixture,
  packFolder,
  recordFixtures,
  saveFixture,
  unpackFixture,
} from "../../_internal/testing/store/fixtures.ts";
import { identityOf } from "../stack/checkout.ts";
import { BindPlaces, type MountedFolder } from "./bind_places.ts";

const FIXTURES = { folder: new URL("./testdata/folders/binds/", import.meta.url), format: 2 };

interface Mount {
  /** The file that makes the mounted folder. */
  file: string;
  isReadOnly: boolean;
  subpath?: string;
}

/** A mount for each reason to keep data apart, by its name in the project. */
const MOUNTS: Record<string, Mount> = {
  "read_only": { file: "read_only/notes.txt", isReadOnly: true },
  "pgdata": { file: "pgdata/PG_VERSION", isReadOnly: false },
  "nested": { file: "nested/18/docker/PG_VERSION", isReadOnly: false, subpath: "18/docker" },
  "dump.rdb": { file: "dump.rdb", isReadOnly: false },
};

function mountOf(project: string, name: string): MountedFolder {
  const { isReadOnly, subpath } = MOUNTS[name]!;
  return { path: join(project, name), isReadOnly, ...subpath && { subpath } };
}

function placeNameOf(identity: string): string {
  return createHash("sha256").update(identity).digest("hex").slice(0, 24);
}

/**
 * An identity has a folder's inode or a file's real path, and unpacking changes both. This makes a
 * place what the release would have written here, and returns its new path.
 */
function adopt(place: string, path: string): string {
  const marker = JSON.parse(fs.readFileSync(join(place, "mounted"), "utf8"));
  const isFile = marker.identity.startsWith("file ");
  if (!isFile) assertEquals(basename(place), placeNameOf(marker.identity));

  const identity = isFile ? `file ${path}` : identityOf(path)!;
  fs.writeFileSync(join(place, "mounted"), JSON.stringify({ ...marker, path, identity }));
  const moved = join(dirname(place), placeNameOf(identity));
  fs.renameSync(place, moved);
  return moved;
}

/** Unpacks a project. Returns its store, and the place of each mount's data by the mount's name. */
function unpack(fixture: URL, project: string) {
  const names = unpackFixture<Record<string, string>>(fixture, project);
  const root = join(project, "store");
  const places = Object.entries(names)
    .map(([name, hash]) => ({ name, place: join(root, "_shared", "binds", hash) }));
  return { binds: new BindPlaces(root, false), places };
}

recordFixtures("mounted folders", () => {
  using folder = temporaryFolder();
  const project = fs.realpathSync.native(folder.path);
  const binds = new BindPlaces(join(project, "store"), false);
  const names: Record<string, string> = {};

  for (const [name, { file }] of Object.entries(MOUNTS)) {
    fs.mkdirSync(dirname(join(project, file)), { recursive: true });
    fs.writeFileSync(join(project, file), "18\n");
    const mount = mountOf(project, name);
    if (!binds.isApart(mount)) continue;

    binds.make(mount);
    fs.writeFileSync(join(binds.placeOf(mount), "data"), `The data of ${name}`);
    names[name] = basename(binds.placeOf(mount));
  }
  saveFixture(newFixture(FIXTURES), packFolder(project), names);
  return Promise.resolve();
});

ifAllowed.test("a stored `mounted` leads each mount to its data, which stays as it is", () =>
  checkFixtures(FIXTURES, (fixture) => {
    using folder = temporaryFolder();
    const project = fs.realpathSync.native(folder.path);
    const { binds, places } = unpack(fixture, project);
    const expected = places.map(({ name, place }) => {
      const path = join(project, name);
      return { folder: adopt(place, path), path, asideName: undefined };
    });
    const files = packFolder(project);

    assertEquals(new Set(binds.list()), new Set(expected));
    for (const { folder, path } of expected) {
      // The marker alone must say where the other server's files are.
      const { isReadOnly } = MOUNTS[basename(path)]!;
      const mount = { path, isReadOnly };
      binds.bringHome(mount);
      binds.make(mount);
      assertEquals(binds.placeOf(mount), folder);
      assertEquals(fs.readFileSync(join(folder, "data"), "utf8"), `The data of ${basename(path)}`);
    }
    assertEquals(packFolder(project), files);
  }));

ifAllowed.test("a stored `mounted` of a folder that was made anew counts as set aside", () =>
  checkFixtures(FIXTURES, (fixture) => {
    using folder = temporaryFolder();
    const project = fs.realpathSync.native(folder.path);
    const { binds, places } = unpack(fixture, project);

    for (const { name, place } of places) {
      const stored = binds.list().find(({ folder }) => folder === place)!;
      assertEquals(fs.realpathSync.native(stored.path), join(project, name));
      if (fs.statSync(stored.path).isDirectory()) assertNotEquals(stored.asideName, undefined);
    }
  }));
