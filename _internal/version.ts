/** The version of the package, as `--version` prints it. */
export const VERSION = "0.8.0";

/** Tells apart two builds of one version. `deno task pack` puts a hash of the source here. */
export const BUILD = "source";
