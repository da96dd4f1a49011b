/** The HTTPS of Elasticsearch's and OpenSearch's images, where security is on. */
import { posix } from "node:path";
import type { ServerTls } from "../../../_internal/net/server_tls.ts";
import type { Container } from "../../image_settings/container.ts";

/** What the products call the same things. Files are in the folder of the configuration. */
const PRODUCTS = {
  elasticsearch: {
    prefix: "xpack.security.http.ssl.",
    certificate: "certificate",
    key: "key",
    authorities: "certificate_authorities",
    clientMode: "client_authentication",
    ownAuthority: "certs/http_ca.crt",
  },
  opensearch: {
    prefix: "plugins.security.ssl.http.",
    certificate: "pemcert_filepath",
    key: "pemkey_filepath",
    authorities: "pemtrustedcas_filepath",
    clientMode: "clientauth_mode",
    ownAuthority: "root-ca.pem",
  },
} as const;
/** The certificate that OpenSearch's image installs, which many configuration files name. */
const DEMO_CERTIFICATE = "esnode.pem";

export type Product = keyof typeof PRODUCTS;

/** Whether `readHttps()` takes a setting. */
export function isHttpsSetting(product: Product, name: string): boolean {
  const { prefix, certificate, key, authorities, clientMode } = PRODUCTS[product];
  return ["enabled", certificate, key, authorities, clientMode].some((end) =>
    name === prefix + end
  );
}

/** Returns the mounted certificate of a server, or else the file of the authority that its image would make. */
export function readHttps(
  container: Container,
  config: ReadonlyMap<string, string>,
  { product, folder }: { product: Product; folder: string },
): { tls?: ServerTls; authorityFile?: string } {
  const names = PRODUCTS[product];
  const get = (name: string) => config.get(names.prefix + name);
  const targetOf = (path: string) => posix.resolve(folder, path.trim());
  const own = { authorityFile: targetOf(names.ownAuthority) };

  // Elasticsearch makes certificates only if it is told nothing about security.
  if (get("enabled") === undefined) return config.has("xpack.security.enabled") ? {} : own;
  if (get("enabled") !== "true") return {};
  if (get("keystore.path") ?? get("keystore_filepath")) container.refuse("TLS with a keystore");

  const certificate = get(names.certificate);
  const isDemo = product === "opensearch" &&
    (certificate ?? DEMO_CERTIFICATE) === DEMO_CERTIFICATE &&
    !container.mounted(targetOf(DEMO_CERTIFICATE));
  if (isDemo) return own;

  const needed = (name: string) =>
    get(name) ?? container.fail(`TLS needs the setting ${names.prefix}${name}`);
  const files = {
    certFile: container.fileAt(targetOf(needed(names.certificate))),
    keyFile: container.fileAt(targetOf(needed(names.key))),
  };
  // A certificate logs nobody in here, so an optional one need not be asked for.
  if (!/^required?$/i.test(get(names.clientMode) ?? "")) return { tls: files };

  const paths = needed(names.authorities).split(",");
  return { tls: { ...files, authorities: paths.map((path) => container.read(targetOf(path))) } };
}
