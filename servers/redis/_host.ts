/** The part of a server that has sockets and files, as the engine sees it. */
import type { Client } from "./_client.ts";
import type { Db } from "./_db.ts";
import type { ImageTarget } from "./persistence/image.ts";
import type { Spool } from "./persistence/spool.ts";

/** The services that the server provides to the engine's commands. */
export interface EngineHost {
  readonly hasFolder: boolean;
  save(): void;
  flushed(): void;
  backgroundSave(schedule: boolean): string;
  rewriteAof(): string;
  shutdown(options: { save?: boolean; force: boolean }): Promise<void>;
  reload(options: { save: boolean; flush: boolean; merge: boolean }): void;
  loadAof(): void;
  checkConfig(name: string, value: string): void;
  configChanged(name: string): void;
  rewriteConfig(): void;
  info(): Record<string, Record<string, string | number>>;
  digest(keys: string[] | undefined, db: Db): string[];
  /** Sends an image of all data in steps; false when it was dropped meanwhile. */
  image(target: ImageTarget): Promise<boolean>;
  /** Returns a place for a primary's snapshot while it arrives. */
  spool(): Spool;
  /** Replaces all data by a primary's snapshot, in steps, and returns the snapshot's fields. */
  replaceData(spool: Spool): Promise<ReadonlyMap<string, string>>;
  /** Loads the code of the `JSON.*` commands, which a primary may send. */
  loadJson(): Promise<void>;
  /** The port that other servers reach this one at. */
  replicationPort(): number;
  lastSave(): number;
  resume(client: Client): void;
}
