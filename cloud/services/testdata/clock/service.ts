import { DriverService } from "../../../drivers/driver_service.ts";
import type { Service } from "../../../stack/service.ts";
import { driver } from "./driver.ts";

export function clockService(options: { zone: string }): Service {
  return new DriverService(driver, options);
}
