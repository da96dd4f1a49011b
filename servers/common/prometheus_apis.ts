/** The parts of Prometheus' API that it serves only with a flag. */

/** An API, by the end of its flag's name: `admin-api` for `--web.enable-admin-api`. */
export type OptionalApi = "admin-api" | "lifecycle" | "otlp-receiver" | "remote-write-receiver";

export const OPTIONAL_APIS: readonly OptionalApi[] = [
  "admin-api",
  "lifecycle",
  "otlp-receiver",
  "remote-write-receiver",
];
