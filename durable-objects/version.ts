/** Must match package.json, which a test verifies. */
export const SOFTWARE_VERSION = "0.1.0";
