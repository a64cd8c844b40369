// Package docs tests that the links and file names in the manual are valid.
package docs
