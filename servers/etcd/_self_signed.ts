/** A self-signed certificate for `--auto-tls`: it encrypts, and proves nothing. */
import { certify, nameOf, newKey, OID } from "../../_internal/x509.ts";

/** Makes a key and its certificate, as PEM text. */
export function selfSigned(): { cert: string; key: string } {
  return certify({ name: nameOf([OID.organization, "etcd"]), key: newKey() });
}
