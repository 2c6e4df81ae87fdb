// Compiling the library's Unicode patterns takes a tenth of a command's start. Only CommonJS can load a module at its
// first use, synchronously, and still be bundled.
exports.stringWidth = (text) => require("string-width").default(text);
