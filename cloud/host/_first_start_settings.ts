/** Applies the settings that a server's data has fixed at its first start. */
import type { Settings } from "../stack/definition.ts";
import { saveFirstStart, withFirstStart } from "../stack/first_start_settings.ts";
import type { ServerSpec } from "./container_spec.ts";

/** A server's settings, as its data has fixed them. */
export interface Settled {
  readonly settings: Settings;
  /** The names of the settings that differ from those of the spec. */
  readonly kept: readonly string[];
  /** Is called once the server has started with them. */
  save(): void;
}

/** @param serverFolder The folder that the server makes at its first start. */
export function settle(server: ServerSpec, serverFolder: string): Settled {
  const { settings, firstStartSettings: names = [] } = server;
  if (names.length === 0) return { settings, kept: [], save() {} };

  const fixed = withFirstStart(serverFolder, settings, names);
  if (fixed === undefined) {
    return { settings, kept: [], save: () => saveFirstStart(serverFolder, settings, names) };
  }
  return {
    settings: fixed,
    kept: names.filter((name) => JSON.stringify(fixed[name]) !== JSON.stringify(settings[name])),
    save() {},
  };
}
