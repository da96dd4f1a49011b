import { defined } from "../../../_internal/defined.ts";
import type { InboxOptions } from "../../../servers/mail/mod.ts";
import type { MailSettings } from "./definition.ts";

/**
 * Returns the server's options for a service's settings.
 *
 * @throws {TypeError} For a certificate without its key, or the other way round.
 */
export function inboxOptionsOf(settings: MailSettings): InboxOptions {
  const { users, inboxUsers, encryption, certFile, keyFile, hiddenExtensions, api, limits } =
    settings;
  if ((certFile === undefined) !== (keyFile === undefined)) {
    throw new TypeError('Cannot start mail: "certFile" and "keyFile" go together');
  }

  const tls = certFile && { certFile: String(certFile), keyFile: String(keyFile) } || undefined;
  return defined({ users, inboxUsers, encryption, tls, hiddenExtensions, api, limits });
}
