package main

import "runtime/debug"

// version is set by the build. If it is empty, as with go install, the module's version is used.
var version string

func init() {
	if version == "" {
		version = builtVersion(debug.ReadBuildInfo())
	}
}

// builtVersion returns the version of the module that the program was built from, or "dev" if it is unknown.
func builtVersion(info *debug.BuildInfo, known bool) string {
	if !known || info.Main.Version == "" || info.Main.Version == "(devel)" {
		return "dev"
	}
	return info.Main.Version
}
