module mintonce.test/support/tools/go/small

go 1.26.0

tool (
	mintonce.test/support/tools/go/small/ok
	mintonce.test/support/tools/go/small/pause
)
