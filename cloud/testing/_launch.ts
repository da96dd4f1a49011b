/** Starts a server for tests on a thread. It names no service, so that each entry point downloads only its own. */
import { checkOptions, type Rule } from "../../_internal/options.ts";
import { checkSecrets } from "../services/login_settings.ts";
import type { ServiceDescription, Settings } from "../stack/definition.ts";
import { resolveSettings } from "../stack/resolve_settings.ts";
import { type Descriptor, send } from "../drivers/control.ts";
import { wantsInstalled } from "../drivers/installed.ts";
import { ServerThread } from "../drivers/server_thread.ts";
import { Handle } from "./_handle.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";

/** Whether a bundler has merged this module into another file. */
const IS_BUNDLED = !/\/testing\/_launch\.[jt]s(?:[?#]|$)/.test(import.meta.url);

/** The options of every service. */
export interface ServiceOptions {
  /**
   * Prepares the server at the URL that it is given, after all other options have had their effect. `reset()`
   * returns to the state after it. If it fails, the server is stopped and its error passes through.
   */
  prepare?: (url: string) => unknown;
  /** A port that must be free, for tests that expect one. By default any free one, as for every fork. */
  port?: number;
}

async function startThread(
  { name, testing }: ServiceDescription,
  settings: Settings,
  { predecessor, installed, installedDriver }: Hosting,
): Promise<Handle> {
  if (IS_BUNDLED) {
    throw new TestServiceError(
      "failed",
      `Cannot start ${name} from a bundle, which lacks the files of its thread. ` +
        "Mark @groundwork/std as external in your bundler, and keep it installed.",
    );
  }

  const driver = (installed ? installedDriver! : testing!.driver()).href;
  const thread = new ServerThread({
    name,
    driver,
    settings: { ...settings, ...installed && { installed } },
    first: { predecessor },
  });
  try {
    return new Handle((await thread.call("started"))!, () => thread.end());
  } catch (error) {
    await thread.end();
    throw error;
  }
}

/** The additions of a host to the options of a server. */
export interface Hosting {
  /** A stopped server whose ports and token it takes over. */
  readonly predecessor?: Descriptor | undefined;
  /** The settings that have no flag, such as those of TLS. */
  readonly settings?: Settings;
  /** Present if an installed program is to run: the setting `installed` of its driver. */
  readonly installed?: Settings | undefined;
  /** Whether its secrets are any text, as those of an image are. */
  readonly takesAnySecret?: boolean;
  /** The module of that driver. */
  readonly installedDriver?: URL | undefined;
}

/** Under `run --real`, a server that a test starts is an installed program too. */
export function inheritedHosting(installedDriver: URL): Hosting {
  return wantsInstalled() ? { installed: {}, installedDriver } : {};
}

/**
 * Checks the options of a service, starts it, and prepares it.
 *
 * @param owner The function that took the options, for errors.
 */
export async function launch(
  definition: ServiceDescription,
  options: object,
  owner: string,
  hosting: Hosting,
): Promise<Handle> {
  const rules: Record<string, Rule> = {};
  for (const [name, { rule, flag }] of Object.entries(definition.settings ?? {})) {
    if (flag !== undefined) rules[name] = rule;
  }
  rules["prepare"] = "function";
  rules["port"] = "port";
  if (!hosting.takesAnySecret) checkSecrets(owner, options as Settings);
  const settings = checkOptions(owner, resolveSettings(definition, options as Settings), rules);
  const setup: Record<string, unknown> = { ...hosting.settings };
  const preparations: ((url: string) => unknown)[] = [];
  for (const name of Object.keys(rules)) {
    const value = settings[name];
    if (typeof value === "function") preparations.push(value as (url: string) => unknown);
    if (value !== undefined) setup[name] = typeof value === "function" || value;
  }

  const service = await startThread(definition, setup, hosting);
  if (preparations.length === 0) return service;
  try {
    for (const prepare of preparations) await prepare(service.url);
    await send(Handle.descriptorOf(service), { name: "keepAsBaseline" });
    return service;
  } catch (error) {
    await service.stop();
    throw error;
  }
}
