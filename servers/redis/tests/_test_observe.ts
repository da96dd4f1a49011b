// @ts-nocheck: tests need no type annotations
import { existsSync } from "node:fs";
import { turn } from "../../../_internal/event_loop.ts";
import { replaceMethods } from "../../../_internal/testing/life/observe_files.ts";
import { SYSTEM_FILES } from "../persistence/files.ts";

/** Reports a server's file operations to the life contract. Syncs are only recorded. */
export function observe(disk) {
  const opened = new Map();

  return replaceMethods(SYSTEM_FILES, (real) => ({
    open(path, mode) {
      disk.before("create", path);
      const fd = real.open(path, mode);
      opened.set(fd, { path, beginSync: disk.follow(path) });
      return fd;
    },
    write(fd, bytes) {
      disk.before("write", opened.get(fd).path);
      return real.write(fd, bytes);
    },
    async writeSoon(fd, bytes) {
      await turn();
      return this.write(fd, bytes);
    },
    sync: (fd) => opened.get(fd).beginSync()(),
    async syncSoon(fd) {
      const end = opened.get(fd).beginSync();
      await turn();
      end();
    },
    replace(from, to) {
      disk.before("rename", to);
      real.replace(from, to);
    },
    syncFolder: (path) => disk.sync(path),
    remove(path) {
      if (existsSync(path)) disk.before("remove", path);
      real.remove(path);
    },
  }));
}
