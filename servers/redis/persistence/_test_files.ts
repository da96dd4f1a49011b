/** A disk that tests can fill, or let fail. */
import { type Files, SYSTEM_FILES } from "./files.ts";

/** The real file system with faults that are switched on. */
export class FaultyFiles {
  /** Bytes that still fit. */
  room = Infinity;
  /** Whether syncing fails. */
  syncFails = false;
  /** Calls of sync that failed. */
  failedSyncs = 0;

  #full(): never {
    throw new Error("ENOSPC: no space left on device, write");
  }

  #sync(): void {
    if (!this.syncFails) return;
    this.failedSyncs++;
    throw new Error("EIO: i/o error, fdatasync");
  }

  /** What persistence is given. */
  readonly files: Files = {
    ...SYSTEM_FILES,
    write: (fd, bytes) => {
      if (this.room === 0) this.#full();
      // A full disk takes a part first.
      const count = SYSTEM_FILES.write(fd, bytes.subarray(0, Math.min(this.room, bytes.length)));
      this.room -= count;
      return count;
    },
    writeSoon: async (fd, bytes) => {
      if (this.room < bytes.length) this.#full();
      return await SYSTEM_FILES.writeSoon(fd, bytes);
    },
    replaceContents: (path, contents) => {
      if (this.room < contents.length) this.#full();
      this.room -= contents.length;
      this.#sync();
      SYSTEM_FILES.replaceContents(path, contents);
    },
    sync: (fd) => {
      this.#sync();
      SYSTEM_FILES.sync(fd);
    },
    syncSoon: async (fd) => {
      this.#sync();
      await SYSTEM_FILES.syncSoon(fd);
    },
  };
}
