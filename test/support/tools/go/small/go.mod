module mintonce.test/support/tools/go/small

go 1.26.0

tool (
	mintonce.test/control-plane/small/ok
	mintonce.test/control-plane/small/pause
)
