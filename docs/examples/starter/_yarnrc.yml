# The files in deploy run Node without Yarn, so the packages must be in node_modules.
nodeLinker: node-modules
# better-sqlite3 13 comes compiled, but Yarn may still try to compile it.
enableScripts: false
