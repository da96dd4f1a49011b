import type { MailSnapshot } from "../../../servers/mail/internal.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { ConsolePage, Service } from "../../stack/service.ts";
import type { MailSettings } from "./definition.ts";
import { driver, type OpenMail } from "./driver.ts";
import { mailPage } from "./page.ts";

/** Options of {@linkcode mailService}. */
export interface MailServiceOptions extends MailSettings {
  /** SMTP's port, which must be free; without it 1025, or the next free one. 0 for any. */
  port?: number;
}

/**
 * A service that takes mail by SMTP and keeps it in the folder `mail` of the data folder. Its second
 * port, 8025, has the inbox and the HTTP APIs. Both take the stack's password with any user name.
 */
export function mailService(options: MailServiceOptions = {}): Service {
  return new MailService(driver, options);
}

class MailService extends DriverService<MailSettings, MailSnapshot, OpenMail> {
  readonly page: ConsolePage = mailPage(() => this.server?.store);
}
