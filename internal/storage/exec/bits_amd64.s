#include "textflag.h"

// The length of each first argument is a multiple of 32, and not 0.

// ones has the number of bits in each half of a byte.
DATA  ones<>+0(SB)/8, $0x0302020102010100
DATA  ones<>+8(SB)/8, $0x0403030203020201
GLOBL ones<>(SB), RODATA|NOPTR, $16

// func countAVX2(b []byte) int
TEXT ·countAVX2(SB), NOSPLIT, $0-32
	MOVQ           b_base+0(FP), SI
	MOVQ           b_len+8(FP), CX
	MOVQ           $0x0f, AX
	VMOVQ          AX, X3
	VPBROADCASTB   X3, Y3
	VBROADCASTI128 ones<>(SB), Y4
	VPXOR          Y5, Y5, Y5
	VPXOR          Y0, Y0, Y0

loop:
	VMOVDQU (SI), Y1
	VPSRLW  $4, Y1, Y2
	VPAND   Y3, Y1, Y1
	VPAND   Y3, Y2, Y2
	VPSHUFB Y1, Y4, Y1
	VPSHUFB Y2, Y4, Y2
	VPADDB  Y1, Y2, Y1
	VPSADBW Y5, Y1, Y1
	VPADDQ  Y1, Y0, Y0
	ADDQ    $32, SI
	SUBQ    $32, CX
	JGT     loop

	VEXTRACTI128 $1, Y0, X1
	VPADDQ       X1, X0, X0
	VMOVQ        X0, AX
	VPEXTRQ      $1, X0, BX
	ADDQ         BX, AX
	MOVQ         AX, ret+24(FP)
	VZEROUPPER
	RET

// func andAVX2(dst, src []byte)
TEXT ·andAVX2(SB), NOSPLIT, $0-48
	MOVQ dst_base+0(FP), DI
	MOVQ dst_len+8(FP), CX
	MOVQ src_base+24(FP), SI
	XORQ AX, AX

loop:
	VMOVDQU (SI)(AX*1), Y0
	VPAND   (DI)(AX*1), Y0, Y0
	VMOVDQU Y0, (DI)(AX*1)
	ADDQ    $32, AX
	CMPQ    AX, CX
	JLT     loop

	VZEROUPPER
	RET

// func orAVX2(dst, src []byte)
TEXT ·orAVX2(SB), NOSPLIT, $0-48
	MOVQ dst_base+0(FP), DI
	MOVQ dst_len+8(FP), CX
	MOVQ src_base+24(FP), SI
	XORQ AX, AX

loop:
	VMOVDQU (SI)(AX*1), Y0
	VPOR    (DI)(AX*1), Y0, Y0
	VMOVDQU Y0, (DI)(AX*1)
	ADDQ    $32, AX
	CMPQ    AX, CX
	JLT     loop

	VZEROUPPER
	RET
