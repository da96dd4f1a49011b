/** The steps that the images of extensions add to the official one's first start. */
import { basename, join } from "node:path";
import { splitImageName } from "../../servers/common/image_name.ts";
import { quote } from "../../orm/internal.ts";
import { loginOf, type PostgresSettings } from "../services/postgres/definition.ts";
import type { Installation } from "./types.ts";
import type { Workspace } from "./_workspace.ts";

interface ImageExtension {
  /** Matches `repository:tag`. */
  readonly images: RegExp;
  /** The name of its script, which decides its turn among the project's own. */
  readonly script: string;
  /** A database that the script makes, as a template. */
  readonly template?: string;
  /** The databases that get the extensions, beside that of the login. */
  readonly databases: readonly string[];
  readonly extensions: readonly string[];
  readonly library?: string;
}

const IMAGE_EXTENSIONS: readonly ImageExtension[] = [
  {
    images: /(?:^|\/)(?:postgis|imresamu)\/postgis:/,
    script: "10_postgis.sql",
    template: "template_postgis",
    databases: ["template_postgis"],
    extensions: ["postgis", "postgis_topology", "fuzzystrmatch", "postgis_tiger_geocoder"],
  },
  {
    images: /(?:^|\/)timescale\/timescaledb(?:-ha)?:/,
    script: "000_install_timescaledb.sql",
    databases: ["postgres", "template1"],
    extensions: ["timescaledb"],
    library: "timescaledb",
  },
];

function extensionOf(installed: Installation | undefined): ImageExtension | undefined {
  const { path, tag = "" } = splitImageName(installed?.image ?? "");
  return IMAGE_EXTENSIONS.find(({ images }) => images.test(`${path}:${tag}`));
}

/** Returns the settings with the library that the image loads. */
export function withImageLibrary<Settings extends PostgresSettings & { installed?: Installation }>(
  given: Settings,
): Settings {
  const { library } = extensionOf(given.installed) ?? {};
  if (library === undefined) return given;
  return { ...given, settings: { shared_preload_libraries: library, ...given.settings } };
}

/** Returns the init scripts with that of the image, which it writes into the workspace. */
export function listInitScripts(
  workspace: Workspace,
  settings: PostgresSettings & { installed?: Installation },
): string[] {
  const own = [settings.initScripts ?? []].flat() as string[];
  const extension = extensionOf(settings.installed);
  if (extension === undefined || settings.installed!.hidesImageScripts) return own;

  const { script, template, databases, extensions } = extension;
  const lines = [
    ...template ? [`CREATE DATABASE ${template} IS_TEMPLATE true;`] : [],
    ...[...databases, loginOf(settings).database].flatMap((database) =>
      extensions.flatMap((name) => [
        // An extension may change the database's search path for the next one.
        `\\connect ${quote(database)}`,
        `CREATE EXTENSION IF NOT EXISTS ${name};`,
      ])
    ),
  ];
  const path = join(workspace.makeFolder(), script);
  workspace.writeFile(path, `${lines.join("\n")}\n`);

  const next = own.findIndex((other) => basename(other).localeCompare(script, "en") > 0);
  return own.toSpliced(next < 0 ? own.length : next, 0, path);
}
